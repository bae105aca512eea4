{{- include "synod.normalize" . }}
{{- $name := include "synod.name" . }}
{{- $security := merge (deepCopy .Values.podSecurityContext) (dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault")) }}
{{- if .Capabilities.APIVersions.Has "security.openshift.io/v1" }}
{{- $security = omit $security "runAsUser" "runAsGroup" "fsGroup" }}
{{- end }}
{{- $containerSecurity := mergeOverwrite (dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL"))) .Values.containerSecurityContext }}
{{- $selector := dict "matchLabels" (include "synod.selector" . | fromYaml) }}

{{- $affinity := deepCopy .Values.affinity }}
{{- if .Values.onePerNode }}
{{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $apart := $affinity.podAntiAffinity | default dict }}
{{- $_ := set $apart $required (append (get $apart $required | default list) (dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector)) }}
{{- $_ := set $affinity "podAntiAffinity" $apart }}
{{- end }}

{{- $zone := "topology.kubernetes.io/zone" }}
{{- $constraints := .Values.topologySpreadConstraints }}
{{- if and .Values.zones.enabled (not (contains (printf `"topologyKey":%q` $zone) (toJson $constraints))) }}
{{- $constraints = append $constraints (dict "topologyKey" $zone) }}
{{- end }}
{{- range $constraints }}
{{- $_ := set . "labelSelector" (.labelSelector | default $selector) }}
{{- $_ := merge . (dict "maxSkew" 1 "whenUnsatisfiable" "DoNotSchedule") }}
{{- end }}

{{- range concat .Values.initContainers .Values.extraContainers }}
{{- if not .image }}{{ $_ := merge . (dict "image" (include "synod.image" $) "imagePullPolicy" $.Values.image.pullPolicy) }}{{ end }}
{{- $_ := set . "securityContext" (.securityContext | default $containerSecurity) }}
{{- end }}

{{- if .Values.podDisruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "synod.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  # Otherwise two pods that crash would keep each other on their nodes.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "synod.selector" . | nindent 6 }}
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "synod.metadata" (list . "" dict (dict "synod/storage" (include "synod.storage" .) "synod/chart" .Chart.Name)) | nindent 2 }}
spec:
  serviceName: {{ $name }}-peers
  # The members read this number from the API server, so a change restarts no pod.
  replicas: {{ .Values.replicas }}
  # Started one by one, the first pod would wait for the others for ever.
  podManagementPolicy: Parallel
  {{- with .Values.updateStrategy }}
  updateStrategy: {{ toJson . }}
  {{- end }}
  selector:
    matchLabels: {{- include "synod.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "synod.selector" . | fromYaml) .Values.podLabels .Values.commonLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "synod.serviceAccount" . }}
      # The variables for a Service named etcd would look like flags of the member.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      securityContext: {{- toYaml $security | nindent 8 }}
      {{- range $key, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" "schedulerName" "runtimeClassName" "dnsConfig" "hostAliases" "initContainers" }}{{ if $value }}
      {{ $key }}: {{ toJson $value }}
      {{- end }}{{ end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ if kindIs "map" . }}{{ quote .name }}{{ else }}{{ include "synod.text" . | quote }}{{ end }}
        {{- end }}
      {{- end }}
      {{- with $affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $constraints }}
      topologySpreadConstraints: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: synod
          image: {{ include "synod.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [synod, assemble]
          args:
            - --name=$(POD_NAME)
            {{- if .Values.zones.enabled }}
            - --zone-of-node=$(NODE_NAME)
            {{- end }}
            {{- range $flag, $value := merge (include "synod.flags" . | fromYaml) (include "synod.settings" .Values.settings | fromJson) (include "synod.settings" .Values.uncheckedSettings | fromJson) }}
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
          {{- if or .Values.backups.existingSecret .Values.extraEnvFrom }}
          envFrom:
            {{- with .Values.backups.existingSecret }}
            - secretRef: { name: {{ quote . }} }
            {{- end }}
            {{- with .Values.extraEnvFrom }}{{ toYaml . | nindent 12 }}{{ end }}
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
            {{- /* A member that hangs cannot wait for its turn, so the probe has its own grace period. */}}
            {{- mergeOverwrite (dict "periodSeconds" 10 "timeoutSeconds" 5 "failureThreshold" 30 "terminationGracePeriodSeconds" 30) .Values.livenessProbe | toYaml | nindent 12 }}
          readinessProbe:
            httpGet: { path: /readyz, port: set }
            {{- mergeOverwrite (dict "periodSeconds" 3 "timeoutSeconds" 5 "failureThreshold" 3) .Values.readinessProbe | toYaml | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- toYaml $containerSecurity | nindent 12 }}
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
            {{- /* As directories, because Kubernetes does not renew a file that is mounted by subPath. */}}
            {{- range $at, $secret := uniq .Values.tls.secrets }}
            - { name: synod-tls-{{ $at }}, mountPath: /etc/synod/tls/{{ $secret }}, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
        {{- with .Values.extraContainers }}{{ toYaml . | nindent 8 }}{{ end }}
      volumes:
        # For PostgreSQL.
        - name: shared-memory
          emptyDir: { medium: Memory, sizeLimit: {{ include "synod.size" .Values.sharedMemory }} }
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
        {{- /* A member starts without a certificate that is not issued yet. Without an fsGroup, the files belong to root. */}}
        {{- range $at, $secret := uniq .Values.tls.secrets }}
        - name: synod-tls-{{ $at }}
          secret: { secretName: {{ quote $secret }}, optional: true, defaultMode: {{ hasKey $security "fsGroup" | ternary "0440" "0444" }} }
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        {{- range $key, $value := pick .Values.storage "labels" "annotations" }}{{ if $value }}
        {{ $key }}: {{ toJson $value }}
        {{- end }}{{ end }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ include "synod.size" .Values.storage.size }}
