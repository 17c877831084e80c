#define _GNU_SOURCE
#include "redoubt_mmdb.h"

#include "layouts.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <maxminddb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

struct redoubt_mmdb {
    MMDB_s library;
    unsigned kinds;
};

/// A large file has millions of nodes. So many of them, evenly spread, show what its records have.
static const uint32_t sampled_nodes = 50000;

static unsigned sample_kinds(const MMDB_s *library) {
    unsigned kinds = 0;
    uint32_t count = library->metadata.node_count;
    for (uint64_t number = 0; number < count; number += count / sampled_nodes + 1) {
        MMDB_search_node_s node;
        // A look-up reports damage when it meets it.
        if (MMDB_read_node(library, number, &node) != MMDB_SUCCESS) continue;
        redoubt_mmdb_facts left = {0}, right = {0};
        if (node.left_record_type == MMDB_RECORD_TYPE_DATA) redoubt_mmdb_read(&node.left_record_entry, ~0u, &left, &kinds);
        if (node.right_record_type == MMDB_RECORD_TYPE_DATA) {
            redoubt_mmdb_read(&node.right_record_entry, ~0u, &right, &kinds);
        }
    }
    return kinds;
}

/// Returns null, or the reason for a failure.
static const char *copy_file(const char *path, size_t max_bytes, int target) {
    // Without O_NONBLOCK a named pipe would hold the node up.
    int source = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (source < 0) return strerror(errno);
    const char *reason = NULL;
    struct stat status;
    if (fstat(source, &status) != 0) {
        reason = strerror(errno);
    } else if (!S_ISREG(status.st_mode)) {
        reason = "it is no file";
    } else if ((size_t)status.st_size > max_bytes) {
        reason = "it is larger than 1 GiB";
    }
    for (off_t offset = 0; !reason && offset < status.st_size;) {
        ssize_t count = sendfile(target, source, &offset, status.st_size - offset);
        if (count == 0) reason = "it is being written";
        if (count < 0 && errno != EINTR) reason = strerror(errno);
    }
    close(source);
    return reason;
}

redoubt_mmdb *redoubt_mmdb_open(const char *path, size_t max_bytes, const char **reason) {
    int copy = memfd_create("mmdb", MFD_CLOEXEC);
    *reason = copy < 0 ? strerror(errno) : copy_file(path, max_bytes, copy);
    redoubt_mmdb *database = *reason ? NULL : malloc(sizeof *database);
    if (database) {
        char name[32];
        snprintf(name, sizeof name, "/proc/self/fd/%d", copy);
        if (MMDB_open(name, MMDB_MODE_MMAP, &database->library) != MMDB_SUCCESS) {
            free(database);
            database = NULL;
            *reason = "it is no whole MMDB file; unpack it if it is packed";
        } else {
            database->kinds = sample_kinds(&database->library);
        }
    } else if (!*reason) {
        *reason = strerror(ENOMEM);
    }
    if (copy >= 0) close(copy);
    return database;
}

void redoubt_mmdb_close(redoubt_mmdb *database) {
    MMDB_close(&database->library);
    free(database);
}

unsigned redoubt_mmdb_kinds(const redoubt_mmdb *database) { return database->kinds; }

const char *redoubt_mmdb_find(const redoubt_mmdb *database, const char *address, redoubt_mmdb_facts *facts) {
    *facts = (redoubt_mmdb_facts){0};
    struct sockaddr_in four = {.sin_family = AF_INET};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6};
    const struct sockaddr *wanted = (const struct sockaddr *)&four;
    if (inet_pton(AF_INET, address, &four.sin_addr) != 1) {
        if (inet_pton(AF_INET6, address, &six.sin6_addr) != 1) return NULL;
        // Not every file has IPv4 addresses in this form too.
        if (IN6_IS_ADDR_V4MAPPED(&six.sin6_addr)) {
            memcpy(&four.sin_addr, &six.sin6_addr.s6_addr[12], sizeof four.sin_addr);
        } else {
            wanted = (const struct sockaddr *)&six;
        }
    }
    int status;
    MMDB_lookup_result_s result = MMDB_lookup_sockaddr(&database->library, wanted, &status);
    if (status == MMDB_IPV6_LOOKUP_IN_IPV4_DATABASE_ERROR) return NULL;
    if (status == MMDB_SUCCESS && result.found_entry) {
        unsigned found = 0;
        status = redoubt_mmdb_read(&result.entry, database->kinds, facts, &found);
    }
    return status == MMDB_SUCCESS ? NULL : MMDB_strerror(status);
}
