apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redoubt
spec:
  # 3 to 7. The members of the cluster follow this number.
  replicas: 3
  serviceName: redoubt-peers
  # No node is ready before a majority runs.
  podManagementPolicy: Parallel
  # The pods evict each other, in pod-roll. RollingUpdate would take a second pod away while one is down.
  updateStrategy: { type: OnDelete }
  minReadySeconds: 5
  # With Delete, a scale to 0 would delete all data.
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Retain, whenScaled: Retain }
  selector:
    matchLabels: { app.kubernetes.io/name: redoubt }
  template:
    metadata:
      labels: { app.kubernetes.io/name: redoubt }
      annotations: { kubectl.kubernetes.io/default-container: node }
    spec:
      serviceAccountName: redoubt
      # Only the node's container gets a token, in the volume `account`.
      automountServiceAccountToken: false
      enableServiceLinks: false
      # pod-stop waits for up to 60 s, the node takes up to 18 s, and PostgreSQL writes a checkpoint.
      terminationGracePeriodSeconds: 150
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: redoubt }
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: redoubt }
      initContainers:
        # A sidecar: it starts before the node and stops after it.
        - name: postgres
          image: postgres
          restartPolicy: Always
          command: [bash, /etc/redoubt/postgres/postgres-start]
          env:
            - { name: PGDATA, value: /var/lib/postgresql/data/pgdata }
          # The only probe: the node reports a database that is away, and a restart would not shorten a recovery.
          startupProbe:
            exec: { command: [pg_isready, --quiet, --host=/run/postgresql, --username=redoubt] }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 1800
          resources:
            requests: { cpu: 500m, memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            # The image's user postgres.
            runAsUser: 999
            runAsGroup: 999
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: postgres, mountPath: /var/lib/postgresql/data }
            - { name: postgres-settings, mountPath: /etc/redoubt/postgres, readOnly: true }
            - { name: socket, mountPath: /run/postgresql }
            - { name: shared-memory, mountPath: /dev/shm }
      containers:
        - name: node
          image: redoubt
          command: [/opt/redoubt/cluster/container/pod-start]
          env:
            - name: REDOUBT_POD_IP
              valueFrom:
                fieldRef: { fieldPath: status.podIP }
            - name: REDOUBT_POD_IPS
              valueFrom:
                fieldRef: { fieldPath: status.podIPs }
            - name: REDOUBT_FOUNDED
              valueFrom:
                configMapKeyRef: { name: redoubt-state, key: founded, optional: true }
          ports:
            - { name: https, containerPort: 8443 }
            - { name: peers, containerPort: 7100 }
            - { name: health, containerPort: 9440 }
          # A node answers only when it has found a majority. A restart does not help with that, so it gets a day.
          startupProbe:
            httpGet: { path: /health/live, port: health }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 43200
          livenessProbe:
            httpGet: { path: /health/live, port: health }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /health/ready, port: health }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          lifecycle:
            preStop:
              exec: { command: [/opt/redoubt/cluster/container/pod-stop] }
          resources:
            requests: { cpu: "1", memory: 3Gi }
            limits: { memory: 3Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/redoubt }
            - { name: secret, mountPath: /etc/redoubt/secret, readOnly: true }
            - { name: settings, mountPath: /etc/redoubt/settings, readOnly: true }
            - { name: account, mountPath: /etc/redoubt/account, readOnly: true }
            - { name: socket, mountPath: /run/postgresql }
            - { name: run, mountPath: /run/redoubt }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: secret
          secret: { secretName: redoubt, defaultMode: 288 } # 0440
        - name: settings
          configMap: { name: redoubt-settings }
        - name: postgres-settings
          configMap: { name: redoubt-postgres }
        - name: account
          projected:
            sources:
              - serviceAccountToken: { path: token }
              - configMap:
                  name: kube-root-ca.crt
                  items: [{ key: ca.crt, path: ca.crt }]
              - downwardAPI:
                  items: [{ path: namespace, fieldRef: { fieldPath: metadata.namespace } }]
        - { name: socket, emptyDir: { medium: Memory, sizeLimit: 1Mi } }
        - { name: run, emptyDir: { medium: Memory, sizeLimit: 8Mi } }
        - { name: shared-memory, emptyDir: { medium: Memory, sizeLimit: 256Mi } }
        - { name: tmp, emptyDir: { sizeLimit: 1Gi } }
  volumeClaimTemplates:
    # The log, of up to 8 GiB, checkpoints, and snapshots of the database.
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 50Gi }
    - metadata: { name: postgres }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 50Gi }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: redoubt
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: redoubt }
