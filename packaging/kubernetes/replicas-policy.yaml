# Refuses counts of replicas that can't keep a majority, for each StatefulSet named redoubt. 0 stops a cluster on purpose.
# These objects belong to no namespace and need an administrator of Kubernetes, so kustomization.yaml leaves them out.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: redoubt-replicas
spec:
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: [redoubt]
  validations:
    - expression: "!has(object.spec.replicas) || object.spec.replicas in [0, 3, 4, 5, 6, 7]"
      message: Redoubt runs with 3 to 7 replicas; 0 stops it and keeps its data
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: redoubt-replicas
spec:
  policyName: redoubt-replicas
  validationActions: [Deny]
