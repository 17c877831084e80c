# Every key that 0.3.0 added and whose value has an upper bound or a last choice, with that. A command gives the encryption key.
cluster_id: local
node_id: 1
data_directory: /FILES/data
peers: { 1: "127.0.0.1:7101" }
gateway: { listen: "127.0.0.1:8441", certificate: node.crt, private_key: node.key }
tls: { certificate: node.crt, private_key: node.key, authority: ca.crt }
postgres: postgresql://redoubt@127.0.0.1/redoubt
sealing_key: "command:cat /FILES/password"
tokens:
  issuer: redoubt
  provider:
    issuer: https://id.example
    audience: redoubt
    console: { client_id: redoubt, client_secret: /FILES/password, client_secret_method: post, login_hours: 168 }
limits: { scrub_bytes_per_second: 17179869184, scrub_rest_seconds: 86400 }
learning: { ask_first: true }
backup: { target: "s3://vault", key: backup.key, renew_hours: 100000 }
