# Settings for all nodes, as in node.yaml. Files of the Secret are in /run/redoubt/keys.
log_level: info
