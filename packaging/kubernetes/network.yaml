# For clients: the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: redoubt
spec:
  ipFamilyPolicy: PreferDualStack
  selector: { app.kubernetes.io/name: redoubt }
  ports:
    - { name: https, port: 8443, targetPort: https }
---
# A name for each pod. No node is ready before it has found the others.
apiVersion: v1
kind: Service
metadata:
  name: redoubt-peers
spec:
  clusterIP: None
  ipFamilyPolicy: PreferDualStack
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: redoubt }
  ports:
    - { name: peers, port: 7100, targetPort: peers }
    - { name: https, port: 8443, targetPort: https }
    - { name: health, port: 9440, targetPort: health }
---
# What comes in. Where nodes connect to is open: Kubernetes, Kafka, webhooks, backups and sign-on differ at each site.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: redoubt
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: redoubt }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: redoubt }
      ports: [{ port: 7100 }, { port: 8443 }]
    - from:
        - namespaceSelector:
            matchLabels: { redoubt-clients: "true" }
      ports: [{ port: 8443 }]
    - from:
        - namespaceSelector:
            matchLabels: { redoubt-monitoring: "true" }
      ports: [{ port: 9440 }]
