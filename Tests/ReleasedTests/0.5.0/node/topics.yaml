# The keys for a business's own topics, beside `topic` and in `topics`, and the remaining partitioner.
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
  shards: 2
  shard: 0
  partitioner: crc32
  topic: orders
  reference_prefix: order-
  root: payload.after
  filter: { payload.op: c }
  decimals: { total: 0 }
  mapping:
    columns: { reference: id, user_id: $key, amount: total, occurred_at: $.time, fields.card: card.fingerprint }
    constants: { merchant: Corner Books }
    ignore: [ip]
    currency: CHF
    time_zone: Europe/Zurich
  topics:
    - name: orders
      holds: outcomes
      root: payload.after
      filter: { payload.op: u, payload.after.status: [paid, failed] }
      mapping:
        columns: { reference: id, outcome: status }
        values: { outcome: { paid: authorised, failed: declined } }
    - name: transfers
      holds: payments
      reference_prefix: transfer-
      filter: { $header.ce_type: com.bank.transfer.* }
      decimals: { total: 38 }
      mapping: { columns: { user_id: account, amount: total }, minor_units: true }
    - { name: disputes, holds: labels, mapping: { columns: { reference: order_id }, constants: { label: fraud } } }
