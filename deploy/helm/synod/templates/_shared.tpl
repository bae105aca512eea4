{{/* Of the StatefulSet, which allows 52 characters. The members derive the names of the Service and the Secrets from it. */}}
{{- define "synod.name" -}}
{{- $word := .Values.nameOverride | default "synod" }}
{{- $usual := ternary .Release.Name (print .Release.Name "-" $word) (contains $word .Release.Name) }}
{{- .Values.fullnameOverride | default $usual | replace "." "-" | trunc 52 | trimAll "-" -}}
{{- end }}

{{/* Kubernetes cannot change it in a StatefulSet. The alias of a subchart keeps two clusters of one release apart. */}}
{{- define "synod.selector" -}}
app.kubernetes.io/name: {{ .Values.nameOverride | default (empty .Values.fullnameOverride | ternary "synod" .Chart.Name) | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Takes the context, the suffix of the name, and perhaps further labels and annotations. */}}
{{- define "synod.metadata" -}}
{{- $ := first . }}
{{- $given := concat . (list dict dict) -}}
name: {{ print (include "synod.name" $) (index . 1) | quote }}
namespace: {{ $.Release.Namespace | quote }}
{{ include "synod.marks" (list $ (index $given 2) (index $given 3)) }}
{{- end }}

{{/* Takes the context, and an object's own labels and annotations. */}}
{{- define "synod.marks" -}}
{{- $ := first . -}}
labels: {{- merge (include "synod.selector" $ | fromYaml) (dict "app.kubernetes.io/managed-by" $.Release.Service) (index . 1) $.Values.commonLabels | toYaml | nindent 2 }}
{{- with merge (dict) (index . 2) $.Values.commonAnnotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "synod.serviceAccount" -}}
{{- .Values.serviceAccount.name | default (include "synod.name" .) | quote -}}
{{- end }}

{{- define "synod.image" -}}
{{- with .Values.image }}
{{- with .registry }}{{ trimSuffix "/" . }}/{{ end }}{{ .repository }}
{{- if or .tag (not .digest) }}:{{ .tag | default $.Chart.AppVersion }}{{ end }}
{{- with .digest }}@{{ trimPrefix "@" . }}{{ end }}
{{- end }}
{{- end }}

{{/* The release that the image's tag names, or else the chart's. */}}
{{- define "synod.imageRelease" -}}
{{- regexFind "^(0|[1-9][0-9]{0,2})(\\.(0|[1-9][0-9]*)){2}" (trimPrefix "v" .Values.image.tag) | default .Chart.AppVersion -}}
{{- end }}

{{/* Kubernetes writes 50GiB as 50Gi. */}}
{{- define "synod.size" -}}
{{- regexReplaceAll "[ \u00a0]|B$" . "" -}}
{{- end }}

{{/* What Kubernetes cannot change in the claims' template, as a line. */}}
{{- define "synod.storage" -}}
{{- with .Values.storage }}
{{- list (include "synod.size" .size) .className (and (or .labels .annotations) (pick . "labels" "annotations" | toJson)) | compact | join " " }}
{{- end }}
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
statefulset: {{ quote $name }}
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
{{- with .Values.tls.secrets | uniq }}
cert-file: /etc/synod/tls/{{ join "/tls.crt,/etc/synod/tls/" . }}/tls.crt
key-file: /etc/synod/tls/{{ join "/tls.key,/etc/synod/tls/" . }}/tls.key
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
