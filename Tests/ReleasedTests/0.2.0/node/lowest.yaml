# Every key that 0.2.0 added. Where a number has bounds it has the lower one, where there is a choice the first.
cluster_id: local
node_id: 1
data_directory: /FILES/data
peers: { 1: "127.0.0.1:7101" }
gateway:
  listen: "127.0.0.1:8441"
  certificate: node.crt
  private_key: node.key
  health_listen: "127.0.0.1:9440"
  max_connections: 16
  idle_timeout_milliseconds: 1000
  drain_milliseconds: 0
tls: { certificate: node.crt, private_key: node.key, authority: ca.crt }
postgres: postgresql://redoubt@127.0.0.1/redoubt
sealing_key: sealing.key
tokens:
  keys: /FILES
  issuer: redoubt
  audience: redoubt
  provider:
    issuer: https://id.example
    audience: redoubt
    jwks: https://id.example/keys
    authority: /FILES/ca.crt
    refresh_seconds: 2
    subject_claim: email
    roles_claim: bank.groups
    roles: { viewer: [staff], analyst: [fraud], supervisor: [leads], operator: [platform], ingest: [shop] }
    console: { client_id: redoubt, client_secret: /FILES/password, scope: openid }
log_format: text
limits: { sweep_rows_per_second: 10 }
client_limits: { per_second: 1, subjects: { loader: 1 }, burst_seconds: 1 }
kafka: { brokers: "kafka-1:9092", topic: payments, shards: 1, shard: 0, audit_topic: audit }
audit: { reads: true }
learning: { enabled: true, minutes_between_steps: 1, payments: 10000 }
backup:
  target: s3://vault/redoubt
  key: backup.key
  log_seconds: 1
  log_bytes: 134217728
  full_minutes: 1
  bytes_per_second: 1048576
  retention: { enabled: true, hours: 0, days: 0, weeks: 0 }
  scratch_postgres: postgresql://redoubt@127.0.0.1/scratch
  test_hour: 0
  s3:
    endpoint: https://s3.example:9000
    region: eu-central-1
    credentials: /FILES/password
    authority: /FILES/ca.crt
    timeout_milliseconds: 100
