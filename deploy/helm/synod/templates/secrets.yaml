{{- /* The members fill both Secrets. So no rendering has a secret, and every rendering is the same. */}}
{{- if not .Values.existingSecret }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "synod.metadata" (list . "-key") | nindent 2 }}
  annotations:
    # A restore needs cluster.key.
    helm.sh/resource-policy: keep
---
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "synod.metadata" (list . "-admin") | nindent 2 }}
