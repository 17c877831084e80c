#ifndef REDOUBT_CCHAOSSHIMS_H
#define REDOUBT_CCHAOSSHIMS_H

/// Moves the calling thread into the network namespace of this file, such as /run/netns/NAME: sockets that it makes from
/// now on are there. 0, or an error number.
int redoubt_enter_network_namespace(const char *path);

#endif
