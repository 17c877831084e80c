# Every key, except those of the other files and the `authority` of kafka.login and kafka.schemas, which needs a real
# certificate. Where a number has bounds it has the lower one, where there is a choice the first.
cluster_id: a
node_id: 1
data_directory: /FILES/data
peers:
  1: 127.0.0.1:1
  2: "[::1]:7102"
  3: node-3.example:7103
cluster:
  join: true
gateway:
  listen: 0.0.0.0:1
  certificate: node.crt
  private_key: node.key
  health_listen: "127.0.0.1:9440"
  max_connections: 16
  idle_timeout_milliseconds: 1000
  drain_milliseconds: 0
  advertised_urls:
    1: "https://127.0.0.1:8441"
    2: "https://[::1]:8442"
tls:
  certificate: node.crt
  private_key: node.key
  authority: ca.crt
postgres: postgresql://redoubt@127.0.0.1/redoubt
sealing_key: sealing.key
tokens:
  hs256_secret: token.secret
  es256_public_key: token.pem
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
    console:
      client_id: redoubt
      client_secret: /FILES/password
      client_secret_method: basic
      audience: redoubt
      scope: openid
      login_hours: 1
log_level: trace
log_format: text
raft:
  heartbeat_milliseconds: 10
  election_milliseconds: 50
limits:
  request_deadline_milliseconds: 100
  log_bytes: 1073741824
  log_retained_bytes: 67108864
  background_bytes_per_second: 8388608
  transaction_ids_remembered: 1000
  idempotency_keys_remembered: 1000
  users_remembered: 1000
  merchants_remembered: 1000
  labels_remembered: 1000
  sweep_rows_per_second: 10
  scrub_bytes_per_second: 65536
  scrub_rest_seconds: 1
  overload_milliseconds: 10
  background_percent: 1
  memory_bytes: 805306368
kafka:
  brokers: [kafka-1:9092, kafka-2:9092]
  topic: payments
  client_id: redoubt
  group: redoubt
  alerts_topic: alerts
  dead_letter_topic: dead-letters
  audit_topic: audit
  labels_topic: labels
  decisions_topic: decisions
  shards: 1
  shard: 0
  posts: topic
  order_wait_milliseconds: 100
  payment_wait_seconds: 1
  when_unavailable: refuse
  start: earliest
  compression: none
  linger_milliseconds: 0
  session_timeout_milliseconds: 1000
  patience_milliseconds: 100
  batch_records: 1
  batches_under_way: 1
  held_records: 1
  held_bytes: 65536
  tls:
    authority: /FILES/ca.crt
    certificate: /FILES/node.crt
    private_key: /FILES/node.key
    key_password_file: /FILES/password
    verify_host_names: true
  login:
    mechanism: PLAIN
    user: redoubt
    password_file: /FILES/password
  properties:
    socket.send.buffer.bytes: 65536
    api.version.request: true
    ssl.cipher.suites: DEFAULT
  secret_property_files:
    ssl.keystore.password: /FILES/password
deliveries:
  allow_plain_http: false
  allowed_ranges: [10.0.0.0/8, "fd00::/8"]
  authority: /FILES/ca.crt
  timeout_milliseconds: 100
  attempts: 1
  parallelism: 1
audit: { reads: true }
ip_databases: [countries.mmdb]
client_limits: { per_second: 1, subjects: { loader: 1 }, burst_seconds: 1 }
learning: { enabled: true, ask_first: false, minutes_between_steps: 1, payments: 10000, days: 7, presumed_days: 0 }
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
  renew_hours: 0
  s3:
    endpoint: https://s3.example:9000
    region: eu-central-1
    credentials: /FILES/password
    authority: /FILES/ca.crt
    timeout_milliseconds: 100
