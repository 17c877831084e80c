# Every key whose value has an upper bound or a last choice, with that. A command gives the encryption key, and a
# later document replaces keys.
cluster_id: abcdefghijklmnopqrstuvwxyz-0123456789-abcdefghijklmnopqrstuvwxyz
node_id: 65535
data_directory: /FILES/data
peers:
  65535: 127.0.0.1:65535
  1: 127.0.0.1:7101
  2: 127.0.0.1:7102
  3: 127.0.0.1:7103
  4: 127.0.0.1:7104
  5: 127.0.0.1:7105
  6: 127.0.0.1:7106
cluster: { join: false }
gateway: { listen: "[::1]:65535", certificate: node.crt, private_key: node.key }
tls: { certificate: node.crt, private_key: node.key, authority: ca.crt }
postgres: postgresql://redoubt@127.0.0.1/redoubt
sealing_key: "command:cat /FILES/password"
tokens:
  issuer: redoubt
  provider:
    issuer: https://id.example
    audience: [redoubt, console]
    refresh_seconds: 86400
    roles_claim: [groups, realm_access.roles]
    console: { client_id: redoubt, client_secret: /FILES/password, client_secret_method: post, login_hours: 168 }
log_level: critical
raft: { heartbeat_milliseconds: 10000, election_milliseconds: 60000 }
limits:
  request_deadline_milliseconds: 60000
  log_bytes: 1099511627776
  log_retained_bytes: 1099511627776
  background_bytes_per_second: 17179869184
  transaction_ids_remembered: 50000000
  idempotency_keys_remembered: 50000000
  users_remembered: 50000000
  merchants_remembered: 50000000
  labels_remembered: 50000000
  sweep_rows_per_second: 1000000
  scrub_bytes_per_second: 17179869184
  scrub_rest_seconds: 86400
  overload_milliseconds: 60000
  background_percent: 100
  memory_bytes: 1099511627776
kafka:
  brokers: kafka-1:9092, kafka-2:9092
  topic: payments
  shards: 1000
  shard: 999
  partitioner: fnv1a
  posts: log
  order_wait_milliseconds: 3600000
  payment_wait_seconds: 86400
  when_unavailable: log
  start: latest
  compression: zstd
  linger_milliseconds: 1000
  session_timeout_milliseconds: 300000
  patience_milliseconds: 60000
  batch_records: 4096
  batches_under_way: 64
  held_records: 1000000
  held_bytes: 1073741824
  tls: {}
  login: { mechanism: SCRAM-SHA-512, user: redoubt, password_file: /FILES/password }
  topics:
    - { name: labels-1, holds: labels }
    - { name: labels-2, holds: labels }
    - { name: labels-3, holds: labels }
    - { name: labels-4, holds: labels }
    - { name: labels-5, holds: labels }
    - { name: labels-6, holds: labels }
    - { name: labels-7, holds: labels }
    - { name: labels-8, holds: labels }
    - { name: labels-9, holds: labels }
    - { name: labels-10, holds: labels }
    - { name: labels-11, holds: labels }
    - { name: labels-12, holds: labels }
    - { name: labels-13, holds: labels }
    - { name: labels-14, holds: labels }
    - { name: labels-15, holds: labels }
deliveries: { allow_plain_http: true, timeout_milliseconds: 120000, attempts: 1000, parallelism: 256 }
audit: { reads: false }
ip_databases: [countries.mmdb, cities.mmdb, providers.mmdb, proxies.mmdb]
client_limits: { per_second: unlimited, subjects: { loader: 10000000, shop: unlimited }, burst_seconds: 3600 }
learning: { enabled: false, ask_first: true, minutes_between_steps: 100000, payments: 10000000, days: 3650, presumed_days: 365 }
backup:
  target: s3://vault
  key: backup.key
  log_seconds: 3600
  log_bytes: 1099511627776
  full_minutes: 44640
  bytes_per_second: 17179869184
  retention: { enabled: false, hours: 1000, days: 1000, weeks: 1000 }
  test_hour: 23
  renew_hours: 100000
  s3: { timeout_milliseconds: 600000 }
---
gateway: { max_connections: 1000000, idle_timeout_milliseconds: 86400000, drain_milliseconds: 600000 }
log_format: json
