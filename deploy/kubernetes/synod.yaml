# Three members with every capability in one namespace: kubectl apply --namespace NAMESPACE --filename deploy/kubernetes/synod.yaml
# Set the image and, where the cluster has no default, the storage class. Delete the flags and ports of capabilities that you do not need.
# docs/operate/kubernetes.md says how to make the Secret. The chart in deploy/helm has TLS and authentication, and needs no steps by hand.

# Settings that pods read when they start. Running members do not notice changes.
apiVersion: v1
kind: ConfigMap
metadata:
  name: synod
  labels: { app.kubernetes.io/name: synod }
data:
  ETCD_INITIAL_CLUSTER: synod-0=http://synod-0.synod-peers:2380,synod-1=http://synod-1.synod-peers:2380,synod-2=http://synod-2.synod-peers:2380
  ETCD_INITIAL_CLUSTER_TOKEN: synod-1
  ETCD_INITIAL_CLUSTER_STATE: new
  # Hours of history to keep.
  ETCD_AUTO_COMPACTION_RETENTION: "24"
  # For a backup of everything each day, name a store outside this cluster, and put its credentials into the Secret synod-backup.
  # ETCD_BACKUP_TARGET: s3://backups/synod
---
# A DNS name for each member. It must exist before the member is ready, because members need each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: synod-peers
  labels: { app.kubernetes.io/name: synod }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: synod }
  ports:
    - { name: peers, port: 2380 }
    - { name: clients, port: 2379 }
---
# For clients: selects ready members. Some clouds refuse a load balancer with TCP and UDP, so give one a Service of its own, without `dns`.
apiVersion: v1
kind: Service
metadata:
  name: synod
  labels: { app.kubernetes.io/name: synod }
spec:
  selector: { app.kubernetes.io/name: synod }
  ports:
    - { name: clients, port: 2379, targetPort: clients }
    - { name: zookeeper, port: 2181, targetPort: zookeeper }
    - { name: consul, port: 8500, targetPort: consul }
    - { name: dns, port: 8600, targetPort: dns, protocol: UDP }
    - { name: sqs, port: 9324, targetPort: sqs }
    - { name: s3, port: 9000, targetPort: s3 }
    - { name: webdav, port: 9080, targetPort: webdav }
    - { name: postgres, port: 5432, targetPort: postgres }
    - { name: dns-tcp, port: 8600 }
---
# Two of three members are a majority, so only one node may be drained at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: synod
  labels: { app.kubernetes.io/name: synod }
spec:
  maxUnavailable: 1
  # Otherwise two pods that crash would keep each other on their nodes.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: { app.kubernetes.io/name: synod }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: synod
  labels: { app.kubernetes.io/name: synod }
spec:
  serviceName: synod-peers
  replicas: 3
  # Started one by one, the first pod would never be ready, because it needs a majority.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: synod }
  template:
    metadata:
      labels: { app.kubernetes.io/name: synod }
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: synod }
      # Not needed. Also, the variables for a Service named etcd would look like flags of the member.
      automountServiceAccountToken: false
      enableServiceLinks: false
      # For the hook below, and then for the member's hand-over.
      terminationGracePeriodSeconds: 660
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: synod
          image: registry.example.com/synod:0.14.0
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
          envFrom:
            - configMapRef: { name: synod }
            - secretRef: { name: synod-backup, optional: true }
          args:
            - --name=$(POD_NAME)
            # A subdirectory, because the volume itself may contain lost+found.
            - --data-dir=/var/lib/synod/data
            - --listen-peer-urls=http://0.0.0.0:2380
            - --initial-advertise-peer-urls=http://$(POD_NAME).synod-peers:2380
            - --listen-client-urls=http://0.0.0.0:2379
            - --advertise-client-urls=http://$(POD_NAME).synod-peers.$(POD_NAMESPACE).svc:2379
            # For probes and metrics, without TLS even if clients need a certificate.
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --listen-zookeeper-urls=tcp://0.0.0.0:2181
            - --listen-consul-urls=http://0.0.0.0:8500
            - --listen-dns-urls=dns://0.0.0.0:8600
            - --listen-sqs-urls=http://0.0.0.0:9324
            - --listen-s3-urls=http://0.0.0.0:9000
            - --listen-webdav-urls=http://0.0.0.0:9080
            - --listen-postgres-urls=tcp://0.0.0.0:5432
            - --access-key-file=/etc/synod/secrets/access-keys
            - --postgres-password-file=/etc/synod/secrets/postgres-password
          ports:
            - { name: clients, containerPort: 2379 }
            - { name: peers, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
            - { name: zookeeper, containerPort: 2181 }
            - { name: consul, containerPort: 8500 }
            - { name: dns, containerPort: 8600, protocol: UDP }
            - { name: sqs, containerPort: 9324 }
            - { name: s3, containerPort: 9000 }
            - { name: webdav, containerPort: 9080 }
            - { name: postgres, containerPort: 5432 }
          # A pod is ready when it serves keys, which may be long before it has all its copies. So in a rolling update or a drain,
          # the next member goes on running until the others can do without it, for at most ten minutes.
          lifecycle:
            preStop:
              exec:
                command:
                  - node
                  - --eval
                  - |
                    const endMs = Date.now() + 600_000;
                    const ask = () => fetch('http://127.0.0.1:2381/health/cluster?without-self').then(({ status }) => {
                      if (status === 200 || Date.now() > endMs) process.exit();
                      setTimeout(ask, 1_000);
                    }, () => process.exit());
                    ask();
          # A member listens only after it has read its journal and its store.
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 5
            failureThreshold: 60
          # Checks only this member. A restart would not help a member without a majority.
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            # A member that hangs cannot wait for its turn.
            terminationGracePeriodSeconds: 30
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          resources:
            requests: { cpu: 500m, memory: 1Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/synod }
            - { name: secrets, mountPath: /etc/synod/secrets, readOnly: true }
            - { name: shared-memory, mountPath: /dev/shm }
            - { name: temporary, mountPath: /tmp }
      volumes:
        - name: secrets
          secret: { secretName: synod }
        # For PostgreSQL's parallel queries.
        - name: shared-memory
          emptyDir: { medium: Memory, sizeLimit: 256Mi }
        # For `synod backup create` in the pod.
        - name: temporary
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 50Gi
