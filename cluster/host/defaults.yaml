# `redoubt setup` copies these settings to the top of /etc/redoubt/node.yaml, once. Afterwards change node.yaml itself.
# configuration.md in the documentation has all keys, and `redoubt node --config FILE --check` finds mistakes.

# The service may write nowhere else.
data_directory: /var/lib/redoubt

log_level: info
log_format: text

# Health checks and metrics over plain HTTP, for load balancers and Prometheus.
#gateway:
#  health_listen: "0.0.0.0:9440"

# More memory makes a node with many customers faster.
#limits:
#  memory_bytes: 1610612736
