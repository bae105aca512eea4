# Three members in one namespace: kubectl apply --namespace NAMESPACE --filename deploy/kubernetes/synod.yaml
# Set the image and, where the cluster has no default, the storage class. docs/operate/operations.md explains how to add and repair members.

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
# For clients: selects ready members.
apiVersion: v1
kind: Service
metadata:
  name: synod
  labels: { app.kubernetes.io/name: synod }
spec:
  selector: { app.kubernetes.io/name: synod }
  ports:
    - { name: clients, port: 2379, targetPort: clients }
---
# Two of three members are a majority, so only one node may be drained at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: synod
  labels: { app.kubernetes.io/name: synod }
spec:
  maxUnavailable: 1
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
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: synod
          image: registry.example.com/synod:0.1.0
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
          envFrom:
            - configMapRef: { name: synod }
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
          ports:
            - { name: clients, containerPort: 2379 }
            - { name: peers, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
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
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
