{{- $name := include "synod.name" . }}
{{- $security := merge (deepCopy (.Values.podSecurityContext | default dict)) (dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault")) }}
{{- if .Capabilities.APIVersions.Has "security.openshift.io/v1" }}
{{- $security = omit $security "runAsUser" "runAsGroup" "fsGroup" }}
{{- end }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "synod.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "synod.selector" . | nindent 6 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "synod.metadata" (list . "") | nindent 2 }}
  annotations:
    synod/storage: {{ print (include "synod.storageSize" .) " " .Values.storage.className | trim }}
spec:
  serviceName: {{ $name }}-peers
  # The members read this number from the API server, so a change restarts no pod.
  replicas: {{ .Values.replicas }}
  # Started one by one, the first pod would wait for the others for ever.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "synod.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "synod.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ $name }}
      # The variables for a Service named etcd would look like flags of the member.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      securityContext: {{- toYaml $security | nindent 8 }}
      {{- range $key, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}{{ if $value }}
      {{ $key }}: {{ toJson $value }}
      {{- end }}{{ end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- if .Values.onePerNode }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "synod.selector" . | nindent 18 }}
      {{- end }}
      {{- if .Values.zones.enabled }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {{- include "synod.selector" . | nindent 14 }}
      {{- end }}
      containers:
        - name: synod
          image: {{ printf "%s:%s" .Values.image.repository (include "synod.text" (.Values.image.tag | default .Chart.AppVersion)) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [synod, assemble]
          args:
            - --name=$(POD_NAME)
            {{- if .Values.zones.enabled }}
            - --zone-of-node=$(NODE_NAME)
            {{- end }}
            {{- range $flag, $value := merge (include "synod.flags" . | fromYaml) .Values.settings }}
            {{- /* Kubernetes would expand $(NAME) in a value. */}}
            - {{ printf "--%s=%s" $flag (include "synod.text" $value) | replace "$" "$$" | quote }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            # After a change of the template, the pod is ready only when it serves all that it served.
            - name: POD_TEMPLATE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['controller-revision-hash']" } }
            # For `kubectl exec POD -- synod health`.
            - { name: SYNOD_CREDENTIALS, value: /var/lib/synod/data/admin.env }
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- with .Values.backups.existingSecret }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          ports:
            - { name: peers, containerPort: 2380 }
            - { name: set, containerPort: 2389 }
            {{- range include "synod.ports" . | fromYamlArray }}
            - { name: {{ .name }}, containerPort: {{ .port }}, protocol: {{ .protocol | default "TCP" }} }
            {{- end }}
          lifecycle:
            # The Service drops the pod meanwhile. Then the member itself waits for its turn to stop.
            preStop:
              sleep: { seconds: 3 }
          # A restart would not help a member without a majority, or one that reads a large store.
          livenessProbe:
            httpGet: { path: /livez, port: set }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 30
            # A member that hangs cannot wait for its turn.
            terminationGracePeriodSeconds: 30
          readinessProbe:
            httpGet: { path: /readyz, port: set }
            periodSeconds: 3
            timeoutSeconds: 5
            failureThreshold: 3
          terminationMessagePolicy: FallbackToLogsOnError
          resources: {{- toYaml (.Values.resources | default dict) | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/synod }
            - { name: shared-memory, mountPath: /dev/shm }
            - { name: temporary, mountPath: /tmp }
            {{- if .Values.existingSecret }}
            - { name: secret, mountPath: /etc/synod/secret, readOnly: true }
            {{- end }}
            {{- if .Values.restore.keySecret }}
            - { name: restore-key, mountPath: /etc/synod/restore, readOnly: true }
            {{- end }}
            {{- if .Values.backups.existingClaim }}
            - { name: backups, mountPath: /mnt/backups }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        # For PostgreSQL.
        - name: shared-memory
          emptyDir: { medium: Memory, sizeLimit: 256Mi }
        - name: temporary
          emptyDir: {}
        {{- with .Values.existingSecret }}
        - name: secret
          secret: { secretName: {{ quote . }}, defaultMode: 0440 }
        {{- end }}
        {{- with .Values.restore.keySecret }}
        - name: restore-key
          secret: { secretName: {{ quote . }}, defaultMode: 0440 }
        {{- end }}
        {{- with .Values.backups.existingClaim }}
        - name: backups
          persistentVolumeClaim: { claimName: {{ quote . }} }
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ include "synod.storageSize" . }}
