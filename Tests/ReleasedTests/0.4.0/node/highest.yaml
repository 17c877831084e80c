# Every key that 0.4.0 added and whose value has an upper bound or a last choice, with that. A command gives Kafka's token.
cluster_id: local
node_id: 1
data_directory: /FILES/data
peers: { 1: "127.0.0.1:7101" }
gateway: { listen: "127.0.0.1:8441", certificate: node.crt, private_key: node.key }
tls: { certificate: node.crt, private_key: node.key, authority: ca.crt }
postgres: postgresql://redoubt@127.0.0.1/redoubt
sealing_key: sealing.key
tokens: { hs256_secret: token.secret, issuer: redoubt }
ip_databases: [countries.mmdb, cities.mmdb, providers.mmdb, proxies.mmdb]
limits: { overload_milliseconds: 60000, background_percent: 100, memory_bytes: 1099511627776 }
learning: { days: 3650, presumed_days: 365 }
kafka:
  brokers: kafka-1:9092
  topic: payments
  posts: log
  shards: 2
  shard: 1
  partitioner: fnv1a
  order_wait_milliseconds: 3600000
  payment_wait_seconds: 86400
  tls: {}
  login: { mechanism: OAUTHBEARER, token_command: cat /FILES/password }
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
