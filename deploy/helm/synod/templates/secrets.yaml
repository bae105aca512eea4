{{- /* The members fill both Secrets. So no rendering has a secret, and every rendering is the same. */}}
{{- include "synod.normalize" . }}
{{- if not .Values.existingSecret }}
apiVersion: v1
kind: Secret
metadata:
  {{- /* A restore needs cluster.key. */}}
  {{- include "synod.metadata" (list . "-key" dict (dict "helm.sh/resource-policy" "keep")) | nindent 2 }}
---
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "synod.metadata" (list . "-admin") | nindent 2 }}
