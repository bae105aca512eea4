{{/*
Brings .Values into the form of values.yaml, in place. Every template calls this first.
A value may be missing: null deletes it, and `helm upgrade --reuse-values` has only the defaults of the former chart.
Templates cannot read values.yaml, so files/defaults.json is a generated copy.
*/}}
{{- define "synod.normalize" -}}
{{- $defaults := .Files.Get "files/defaults.json" | fromJson }}
{{- if kindIs "map" .Values.extraEnv }}
  {{- $variables := list }}
  {{- range $name, $value := .Values.extraEnv }}
    {{- if not (kindIs "invalid" $value) }}{{ $variables = append $variables (dict "name" $name "value" $value) }}{{ end }}
  {{- end }}
  {{- $_ := set .Values "extraEnv" $variables }}
{{- end }}
{{- $tag := (.Values.image | default dict).tag }}
{{- if and (not (kindIs "string" $tag)) (contains "." (toJson $tag)) }}
  {{- fail (printf "image.tag is the number %v, and YAML drops a number's last zeros. Put the tag in quotation marks." $tag) }}
{{- end }}
{{- /* Earlier charts read null as false. Pods that share a node must not wait for another. */}}
{{- $_ := set .Values "onePerNode" (.Values.onePerNode | default false) }}
{{- include "synod.fill" (list .Values $defaults) }}
{{- /* `global` belongs to the parent chart. */}}
{{- range $key, $_ := omit $defaults "settings" "uncheckedSettings" "extraObjects" }}
  {{- include "synod.retype" (list $.Values $key) }}
{{- end }}
{{- end }}

{{/* Takes values and their defaults. Gives each value the type of its default, and an empty one the default itself. */}}
{{- define "synod.fill" -}}
{{- $values := first . }}
{{- range $key, $default := last . }}
  {{- $value := get $values $key }}
  {{- if kindIs "map" $default }}
    {{- $value = $value | default dict }}
    {{- if not (has $key (list "resources" "podSecurityContext")) }}{{ include "synod.fill" (list $value $default) }}{{ end }}
  {{- else if kindIs "slice" $default }}
    {{- $value = $value | default list }}
    {{- if kindIs "string" $value }}{{ $value = regexSplit " *, *" $value -1 }}{{ end }}
    {{- $value = compact $value }}
  {{- else if has (toJson $value) (list "null" `""`) }}
    {{- $value = $default }}
  {{- else if kindIs "bool" $default }}
    {{- $value = eq (toString $value | lower) "true" }}
  {{- else if kindIs "string" $default }}
    {{- $value = include "synod.text" $value }}
  {{- else }}
    {{- $value = int $value }}
  {{- end }}
  {{- $_ := set $values $key $value }}
{{- end }}
{{- end }}

{{/* Takes a map and one of its keys. Removes nulls below it, and gives Kubernetes' fields the types that the API server demands. */}}
{{- define "synod.retype" -}}
{{- $map := first . }}
{{- $key := last . }}
{{- $value := get $map $key }}
{{- if kindIs "invalid" $value }}
  {{- $_ := unset $map $key }}
{{- else if kindIs "map" $value }}
  {{- range $inner, $item := $value }}
    {{- if and (regexMatch "([lL]abels|[aA]nnotations|Attributes|^nodeSelector|^options)$" $key) (not (kindIs "invalid" $item)) }}
      {{- $_ := set $value $inner (include "synod.text" $item) }}
    {{- else }}
      {{- include "synod.retype" (list $value $inner) }}
    {{- end }}
  {{- end }}
{{- else if kindIs "slice" $value }}
  {{- $items := list }}
  {{- range $value }}
    {{- $holder := dict $key . }}
    {{- include "synod.retype" (list $holder $key) }}
    {{- $items = concat $items (values $holder) }}
  {{- end }}
  {{- $_ := set $map $key $items }}
{{- else if regexMatch "^(name|key|values?|args|command)$|Name$" $key }}
  {{- $_ := set $map $key (include "synod.text" $value) }}
{{- else if kindIs "string" $value }}
  {{- if and (regexMatch "^(port|maxSkew|minDomains|weight|partition|maxUnavailable|mode|runAsUser)$|(Port|Seconds|Threshold|Groups?|Mode)$" $key) (regexMatch "^[0-9]+$" $value) }}
    {{- $_ := set $map $key (int $value) }}
  {{- else if and (regexMatch "^(readOnly.*|optional|privileged|runAsNonRoot|allowPrivilegeEscalation)$" $key) (regexMatch "(?i)^(true|false)$" $value) }}
    {{- $_ := set $map $key (eq (lower $value) "true") }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Helm reads every number as a float, and would print 8589934592 with an exponent. */}}
{{- define "synod.text" -}}
{{- if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end -}}
{{- end }}

{{/* Takes settings, and gives the text of each as a map. A list is joined, and a map becomes NAME=VALUE pairs. */}}
{{- define "synod.settings" -}}
{{- $texts := dict }}
{{- range $flag, $value := . }}
  {{- $parts := list }}
  {{- if kindIs "map" $value }}
    {{- range $name, $one := $value }}
      {{- if not (kindIs "invalid" $one) }}{{ $parts = append $parts (print $name "=" (include "synod.text" $one)) }}{{ end }}
    {{- end }}
  {{- else }}
    {{- range kindIs "slice" $value | ternary $value (list $value) }}
      {{- if not (kindIs "invalid" .) }}{{ $parts = append $parts (include "synod.text" .) }}{{ end }}
    {{- end }}
  {{- end }}
  {{- with $parts }}{{ $_ := set $texts $flag (join (eq $flag "postgres-settings" | ternary ";" ",") .) }}{{ end }}
{{- end }}
{{- toJson $texts }}
{{- end }}
