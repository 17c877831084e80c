# All that the pods may do with Kubernetes: read their StatefulSet, evict each other in a rollout,
# and note that the cluster is founded.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: redoubt
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redoubt
rules:
  - apiGroups: [apps]
    resources: [statefulsets, statefulsets/scale]
    resourceNames: [redoubt]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    resourceNames: [redoubt-0, redoubt-1, redoubt-2, redoubt-3, redoubt-4, redoubt-5, redoubt-6]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods/eviction]
    resourceNames: [redoubt-0, redoubt-1, redoubt-2, redoubt-3, redoubt-4, redoubt-5, redoubt-6]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [redoubt-state]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redoubt
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: redoubt }
subjects:
  - { kind: ServiceAccount, name: redoubt }
---
# The first leader writes the cluster's id to the key `founded`.
apiVersion: v1
kind: ConfigMap
metadata:
  name: redoubt-state
