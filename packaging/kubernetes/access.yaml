# All that the pods may do with Kubernetes: read how many replicas there are to be, and note that the cluster is founded.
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
    resources: [statefulsets/scale]
    resourceNames: [redoubt]
    verbs: [get]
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
