{{- include "synod.normalize" . }}
{{- $name := include "synod.name" . }}
{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "synod.serviceAccount" . }}
  namespace: {{ quote .Release.Namespace }}
  {{- include "synod.marks" (list . dict .Values.serviceAccount.annotations) | nindent 2 }}
{{- end }}
{{- if .Values.rbac.create }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "synod.metadata" (list . "") | nindent 2 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ $name }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ $name }}-admin{{ if not .Values.existingSecret }}, {{ $name }}-key{{ end }}]
    verbs: [get, patch]
  # An update may not reach a broken pod by itself. The members then delete that pod.
  - apiGroups: [""]
    resources: [pods]
    resourceNames: [{{ range until 7 }}{{ if . }}, {{ end }}{{ $name }}-{{ . }}{{ end }}]
    verbs: [get, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "synod.metadata" (list . "") | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "synod.serviceAccount" . }}, namespace: {{ quote .Release.Namespace }} }
{{- if .Values.zones.enabled }}
{{- $role := printf "%s:%s" .Release.Namespace $name | quote }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $role }}
  {{- include "synod.marks" (list . dict dict) | nindent 2 }}
rules:
  - { apiGroups: [""], resources: [nodes], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $role }}
  {{- include "synod.marks" (list . dict dict) | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $role }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "synod.serviceAccount" . }}, namespace: {{ quote .Release.Namespace }} }
{{- end }}
{{- end }}
