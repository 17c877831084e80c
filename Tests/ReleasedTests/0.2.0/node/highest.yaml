# Every key that 0.2.0 added and whose value has an upper bound or a last choice, with that. A later document replaces keys.
cluster_id: local
node_id: 1
data_directory: /FILES/data
peers: { 1: "127.0.0.1:7101" }
gateway: { listen: "127.0.0.1:8441", certificate: node.crt, private_key: node.key }
tls: { certificate: node.crt, private_key: node.key, authority: ca.crt }
postgres: postgresql://redoubt@127.0.0.1/redoubt
sealing_key: sealing.key
tokens:
  issuer: redoubt
  provider:
    issuer: https://id.example
    audience: [redoubt, console]
    refresh_seconds: 86400
    roles_claim: [groups, realm_access.roles]
---
gateway: { max_connections: 1000000, idle_timeout_milliseconds: 86400000, drain_milliseconds: 600000 }
log_format: json
limits: { sweep_rows_per_second: 1000000 }
client_limits: { per_second: unlimited, subjects: { loader: 10000000, shop: unlimited }, burst_seconds: 3600 }
kafka: { brokers: "kafka-1:9092", topic: payments, shards: 1000, shard: 999 }
audit: { reads: false }
learning: { enabled: false, minutes_between_steps: 100000, payments: 10000000 }
backup:
  target: s3://vault
  key: backup.key
  log_seconds: 3600
  log_bytes: 1099511627776
  full_minutes: 44640
  bytes_per_second: 17179869184
  retention: { enabled: false, hours: 1000, days: 1000, weeks: 1000 }
  test_hour: 23
  s3: { timeout_milliseconds: 600000 }
