# A DNS name for each member. Members need each other to become ready, so the names must exist before that.
apiVersion: v1
kind: Service
metadata:
  {{- include "synod.metadata" (list . "-peers") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "synod.selector" . | nindent 4 }}
  ports:
    - { name: peers, port: 2380 }
    - { name: set, port: 2389 }
    {{- include "synod.ports" . | nindent 4 }}
---
# For clients: selects the members that are ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "synod.metadata" (list . "") | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "synod.selector" . | nindent 4 }}
  ports:
    {{- include "synod.ports" . | nindent 4 }}
    {{- with .Values.service.extraPorts }}{{ toYaml . | nindent 4 }}{{ end }}
