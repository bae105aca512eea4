{{/* The ports of the Service for clients as `main`, and those of the Service NAME-dns as `apart`. */}}
{{- define "synod.servicePorts" -}}
{{- $service := .Values.service }}
{{- $mixes := or (ne $service.type "LoadBalancer") (eq (lower $service.mixProtocols) "true") }}
{{- if not (or $mixes $service.mixProtocols) }}
  {{- /* A load balancer that got an address with both protocols may have clients of both. */}}
  {{- $running := lookup "v1" "Service" .Release.Namespace (include "synod.name" .) }}
  {{- $mixes = and (dig "status" "loadBalancer" "ingress" list $running) (contains `"protocol":"UDP"` (toJson $running.spec)) }}
{{- end }}
{{- $main := list }}
{{- $apart := list }}
{{- $names := list }}
{{- range concat (include "synod.ports" . | fromYamlArray) $service.extraPorts }}
  {{- $names = append $names .name }}
  {{- if or $mixes (eq (.protocol | default "TCP") "TCP") }}{{ $main = append $main . }}{{ else }}{{ $apart = append $apart . }}{{ end }}
  {{- /* A resolver asks the same address over TCP if an answer is long. */}}
  {{- if and $apart (eq .name "dns-tcp") (ne $service.dns.type "LoadBalancer") }}{{ $apart = append $apart . }}{{ end }}
{{- end }}
{{- range $name, $_ := $service.nodePorts }}
  {{- if not (has $name $names) }}{{ fail (printf "service.nodePorts.%s names no port. The ports are %s." $name (join ", " $names)) }}{{ end }}
{{- end }}
{{- toJson (dict "main" $main "apart" $apart) }}
{{- end }}

{{/* Takes the context, the suffix of the name, values like `service`, and the ports. */}}
{{- define "synod.service" -}}
{{- $ := first . }}
{{- $suffix := index . 1 }}
{{- $service := index . 2 }}
{{- $fields := pick $service "ipFamilyPolicy" }}
{{- if ne $service.type "ClusterIP" }}{{ $fields = merge $fields (pick $service "externalTrafficPolicy") }}{{ end }}
{{- if eq $service.type "LoadBalancer" }}
{{- $fields = merge $fields (pick $service "loadBalancerSourceRanges" "loadBalancerClass" "loadBalancerIP") }}
{{- end -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "synod.metadata" (list $ $suffix $service.labels $service.annotations) | nindent 2 }}
spec:
  type: {{ $service.type }}
  {{- range $key, $value := $fields }}{{ if $value }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}{{ end }}
  selector: {{- include "synod.selector" $ | nindent 4 }}
  ports:
    {{- range last . }}
    {{- $nodePort := get $service.nodePorts .name }}
    {{- /* Two Services cannot share a node port, and both have dns-tcp. */}}
    {{- if and $nodePort (ne $service.type "ClusterIP") (not (and $suffix (eq .name "dns-tcp"))) }}
    - {{ merge (dict "nodePort" (int $nodePort)) . | toJson }}
    {{- else }}
    - {{ toJson . }}
    {{- end }}
    {{- end }}
{{- end }}
