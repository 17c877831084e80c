# Three nodes with a PostgreSQL each. docs/operate/kubernetes.md explains them; the script `secrets` makes the Secret.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: redoubt
resources:
  - access.yaml
  - network.yaml
  - statefulset.yaml
images:
  - { name: redoubt, newName: redoubt, newTag: local }
  - { name: postgres, newTag: 16-bookworm }
# Their names end in a hash of the content, so a change restarts the pods, one after the other.
configMapGenerator:
  - name: redoubt-settings
    files: [extra.yaml]
  - name: redoubt-postgres
    files: [postgres-start, postgresql.conf, pg_hba.conf]
