# Schemas from a registry, and from files by their id or topic.
cluster_id: local
node_id: 1
data_directory: /FILES/data
peers: { 1: "127.0.0.1:7101" }
gateway: { listen: "127.0.0.1:8441", certificate: node.crt, private_key: node.key }
tls: { certificate: node.crt, private_key: node.key, authority: ca.crt }
postgres: postgresql://redoubt@127.0.0.1/redoubt
sealing_key: sealing.key
tokens: { hs256_secret: token.secret, issuer: redoubt }
kafka:
  brokers: kafka-1:9092
  topic: payments
  schemas:
    registry: https://registry.example:8081
    user: redoubt
    password_file: /FILES/password
    files: { 258: /FILES/order.avsc, payments: /FILES/order.avsc }
