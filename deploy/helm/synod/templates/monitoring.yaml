{{- include "synod.normalize" . }}
{{- $name := include "synod.name" . }}
{{- $labels := .Values.monitoring.labels }}
{{- if .Values.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "synod.metadata" (list . "" $labels) | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "synod.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: clients
      scheme: https
      tlsConfig:
        serverName: {{ $name }}.{{ .Release.Namespace }}.svc
        ca:
          secret: { name: {{ $name }}-admin, key: ca.crt }
{{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "synod.metadata" (list . "" $labels) | nindent 2 }}
spec:
  {{- /* The Prometheus Operator names the job after the PodMonitor. So each release alerts only for itself. */}}
  {{- .Files.Get "files/alerts.yaml" | replace "job=~\".*synod.*\"" (printf "job=\"%s/%s\"" .Release.Namespace $name) | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "synod.metadata" (list . "-dashboard" (merge (dict) $labels (dict "grafana_dashboard" "1"))) | nindent 2 }}
data:
  synod.json: {{ .Files.Get "files/grafana.json" | quote }}
{{- end }}
