# Every key that 0.3.0 added. Where a number has bounds it has the lower one, where there is a choice the first.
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
    audience: redoubt
    console:
      client_id: redoubt
      client_secret: /FILES/password
      client_secret_method: basic
      audience: redoubt
      login_hours: 1
limits: { scrub_bytes_per_second: 65536, scrub_rest_seconds: 1 }
kafka: { brokers: "kafka-1:9092", topic: payments, labels_topic: labels }
learning: { ask_first: false }
backup: { target: "s3://vault", key: backup.key, renew_hours: 0 }
