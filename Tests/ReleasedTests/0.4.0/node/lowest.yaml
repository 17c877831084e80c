# Every key that 0.4.0 added, except those of the other files and kafka.login.authority, which needs a real
# certificate. Where a number has bounds it has the lower one, where there is a choice the first.
cluster_id: local
node_id: 1
data_directory: /FILES/data
peers: { 1: "127.0.0.1:7101" }
gateway: { listen: "127.0.0.1:8441", certificate: node.crt, private_key: node.key }
tls: { certificate: node.crt, private_key: node.key, authority: ca.crt }
postgres: postgresql://redoubt@127.0.0.1/redoubt
sealing_key: sealing.key
tokens: { hs256_secret: token.secret, issuer: redoubt }
ip_databases: [countries.mmdb]
limits: { overload_milliseconds: 10, background_percent: 1, memory_bytes: 805306368 }
learning: { days: 7, presumed_days: 0 }
kafka:
  brokers: kafka-1:9092
  topic: payments
  posts: topic
  decisions_topic: decisions
  order_wait_milliseconds: 100
  payment_wait_seconds: 1
  tls: {}
  login:
    mechanism: OAUTHBEARER
    token_url: https://id.example/token
    client_id: redoubt
    client_secret_file: /FILES/password
    scope: kafka
    audience: brokers
    extensions: { logicalCluster: lkc-1, identityPoolId: pool-1 }
