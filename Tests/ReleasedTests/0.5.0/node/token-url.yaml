# A login to Kafka with a token from an identity provider. The API's tokens have only a public key.
cluster_id: local
node_id: 1
data_directory: /FILES/data
peers: { 1: "127.0.0.1:7101" }
gateway: { listen: "127.0.0.1:8441", certificate: node.crt, private_key: node.key }
tls: { certificate: node.crt, private_key: node.key, authority: ca.crt }
postgres: postgresql://redoubt@127.0.0.1/redoubt
sealing_key: sealing.key
tokens: { es256_public_key: token.pem, issuer: redoubt }
kafka:
  brokers: kafka-1:9092
  topic: payments
  tls: {}
  login:
    mechanism: OAUTHBEARER
    token_url: https://id.example/token
    client_id: redoubt
    client_secret_file: /FILES/password
    scope: kafka
    audience: brokers
    extensions: { logicalCluster: lkc-1, identityPoolId: pool-1 }
