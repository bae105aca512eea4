{{- include "synod.normalize" . }}
{{- $service := .Values.service }}
{{- $ports := include "synod.servicePorts" . | fromJson }}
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
{{ include "synod.service" (list . "" $service $ports.main) }}
{{- with $ports.apart }}
{{- $dns := merge (deepCopy $service.dns) (omit $service "annotations" "loadBalancerIP") }}
{{- /* The annotations may be what keeps a load balancer private. */}}
{{- if eq $dns.type "LoadBalancer" }}{{ $_ := set $dns "annotations" ($dns.annotations | default $service.annotations) }}{{ end }}
---
# The UDP ports, which the load balancer for clients lacks.
{{ include "synod.service" (list $ "-dns" $dns .) }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "synod.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "synod.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "synod.selector" . | nindent 14 }}
    - ports:
        {{- range concat $ports.main $ports.apart | uniq }}
        - { port: {{ .targetPort | default .port | toJson }}, protocol: {{ .protocol | default "TCP" }} }
        {{- end }}
      {{- with .Values.networkPolicy.from }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
