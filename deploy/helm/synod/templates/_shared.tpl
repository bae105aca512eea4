{{/* Of the StatefulSet, which allows 52 characters. The members derive the names of the Service and the Secrets from it. */}}
{{- define "synod.name" -}}
{{- ternary .Release.Name (print .Release.Name "-synod") (contains "synod" .Release.Name) | replace "." "-" | trunc 52 | trimAll "-" -}}
{{- end }}

{{- define "synod.selector" -}}
app.kubernetes.io/name: synod
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Takes the context, the suffix of the name, and perhaps further labels. */}}
{{- define "synod.metadata" -}}
{{- $ := first . -}}
name: {{ include "synod.name" $ }}{{ index . 1 }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- include "synod.selector" $ | nindent 2 }}
  app.kubernetes.io/managed-by: {{ $.Release.Service }}
  {{- range slice . 2 }}{{ with . }}{{ toYaml . | nindent 2 }}{{ end }}{{ end }}
{{- end }}

{{/* Kubernetes writes 50GiB as 50Gi. */}}
{{- define "synod.storageSize" -}}
{{- regexReplaceAll "[ \u00a0]|B$" .Values.storage.size "" -}}
{{- end }}

{{/* Helm reads every number as a float, and would print 8589934592 with an exponent. */}}
{{- define "synod.text" -}}
{{- if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end -}}
{{- end }}

{{/* The ports for clients, as a list. */}}
{{- define "synod.ports" -}}
- { name: clients, port: 2379 }
- { name: consul, port: 2382 }
- { name: dns, port: 2383, protocol: UDP }
- { name: dns-tcp, port: 2383 }
- { name: dashboard, port: 2384 }
{{- $ports := dict "zookeeper" (dict "zookeeper" 2381) "postgres" (dict "postgres" 2385) "queues" (dict "sqs" 2386) "files" (dict "s3" 2387 "webdav" 2388) }}
{{- range .Values.capabilities | uniq | sortAlpha }}
{{- range $name, $port := get $ports . | default dict }}
- { name: {{ $name }}, port: {{ $port }} }
{{- end }}
{{- end }}
{{- end }}

{{/* The flags that the values give, as a map. */}}
{{- define "synod.flags" -}}
{{- $name := include "synod.name" . }}
{{- $service := printf "%s.%s.svc" $name .Release.Namespace }}
{{- $peers := printf "%s-peers.%s.svc" $name .Release.Namespace }}
{{- $hosts := list $name (trimSuffix ".svc" $service) $service (print $service "." .Values.clusterDomain) (print "*." $peers "." .Values.clusterDomain) }}
statefulset: {{ $name }}
addresses: {{ $name }}-{n}.{{ $peers }}
data-dir: /var/lib/synod/data
consensus: {{ .Values.protocol }}
certificate-hosts: {{ concat $hosts .Values.service.hosts | join "," | quote }}
{{- with .Values.capabilities }}
with: {{ join "," . }}
{{- end }}
{{- if .Values.existingSecret }}
cluster-key: /etc/synod/secret/cluster.key
root-password-file: /etc/synod/secret/root-password
{{- end }}
{{- with .Values.backups }}{{ if .target }}
backup-target: {{ quote .target }}
backup-interval: {{ quote .interval }}
{{- with .keep }}
backup-keep: {{ quote . }}
{{- end }}
{{- if .encrypt }}
backup-key-file: cluster.key
{{- end }}
{{- end }}{{ end }}
{{- with .Values.restore.target }}
restore: {{ quote . }}
{{- end }}
{{- with .Values.restore.backup }}
backup: {{ quote . }}
{{- end }}
{{- if .Values.restore.asCopy }}
as-copy: true
{{- end }}
{{- if .Values.restore.keySecret }}
restore-key: /etc/synod/restore/cluster.key
{{- end }}
{{- end }}
