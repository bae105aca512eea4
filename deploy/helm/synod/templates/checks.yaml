{{- /* Refuses what the schema cannot see. It renders nothing. */}}
{{- $name := include "synod.name" . }}
{{- if not (regexMatch "^[a-z]" $name) }}
{{- fail "The name of the release must begin with a letter, because it names a Service." }}
{{- end }}

{{- $given := include "synod.flags" . | fromYaml }}
{{- range $setting, $_ := .Values.settings }}
{{- if not (regexMatch "^[a-z][a-z0-9-]*$" $setting) }}
{{- fail (printf "settings.%s is not the name of a flag. Write it as in quota-backend-bytes, without leading hyphens." $setting) }}
{{- else if or (hasKey $given $setting) (regexMatch "^(name|size|with|zone.*|base-port|wal-dir|restore.*|as-copy|backup|backup-target|cluster-key|initial-.*)$" $setting) }}
{{- fail (printf "settings.%s cannot be set, because the chart sets that flag from its other values. See values.yaml." $setting) }}
{{- end }}
{{- end }}

{{- range $key := list "backups" "restore" }}
{{- $target := (get $.Values $key).target }}
{{- $isMounted := and $.Values.backups.existingClaim (hasPrefix "/mnt/backups/" (print $target "/")) }}
{{- range $.Values.extraVolumeMounts }}
{{- $isMounted = or $isMounted (hasPrefix (print (trimSuffix "/" .mountPath) "/") (print $target "/")) }}
{{- end }}
{{- if and (hasPrefix "/" $target) (not $isMounted) }}
{{- fail (printf "%s.target is %s, where no volume is mounted. Set backups.existingClaim and name a directory in /mnt/backups, or use s3://BUCKET/PREFIX." $key $target) }}
{{- end }}
{{- end }}
{{- range $key := list "backup" "asCopy" "keySecret" }}
{{- if and (get $.Values.restore $key) (not $.Values.restore.target) }}
{{- fail (printf "restore.%s needs restore.target." $key) }}
{{- end }}
{{- end }}
{{- if and .Values.monitoring.rules (not .Values.monitoring.podMonitor) }}
{{- fail "monitoring.rules needs monitoring.podMonitor, because the rules read the metrics of its job." }}
{{- end }}

{{- /* Only `helm install` and `helm upgrade` see the running release. */}}
{{- $protocol := dig "data" "protocol" "" (lookup "v1" "Secret" .Release.Namespace (print $name "-admin")) | b64dec }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- /* The members ignore a wrong protocol, and health warns of it. If it was wrong before, it must not block the mend of something else. */}}
{{- $isAsBefore := contains (print "--consensus=" .Values.protocol) (toJson $running) }}
{{- if and $protocol (ne $protocol .Values.protocol) (not $isAsBefore) (not .Values.restore.target) }}
{{- fail (printf "protocol must be %s, which the cluster runs. Only a restore changes it." $protocol) }}
{{- end }}
{{- with $running }}
{{- $was := .metadata.annotations | default dict }}
{{- $storage := print (include "synod.storageSize" $) " " $.Values.storage.className | trim }}
{{- if ne (get $was "synod/storage" | default $storage) $storage }}
{{- fail (printf "storage was %q, and Kubernetes cannot change it in a StatefulSet. Run `kubectl delete statefulset %s --cascade=orphan`, which keeps the pods, and upgrade again. See \"Grow the volumes\" in docs/operate/kubernetes.md." (get $was "synod/storage") $name) }}
{{- end }}
{{- end }}
