{{- /* Refuses what the schema cannot see. It renders nothing. */}}
{{- include "synod.normalize" . }}
{{- $name := include "synod.name" . }}
{{- if not (regexMatch "^[a-z]" $name) }}
{{- fail "The name of the release must begin with a letter, because it names a Service." }}
{{- end }}

{{- if and .Values.tls.secrets (semverCompare "<0.13.0" (include "synod.imageRelease" .)) }}
{{- fail (printf "tls.secrets needs release 0.13.0 or later, and image.tag is %s. Upgrade the image first." .Values.image.tag) }}
{{- end }}
{{- if regexMatch "[:@][^/]*$" .Values.image.repository }}
{{- if not (and (hasSuffix "@sha256" .Values.image.repository) (not .Values.image.digest)) }}
{{- fail "image.repository ends in a tag or a digest. Move that to image.tag or image.digest." }}
{{- end }}
{{- end }}
{{- if and (not .Values.serviceAccount.create) (not .Values.serviceAccount.name) }}
{{- fail "serviceAccount.create is false, so serviceAccount.name must name the account to use." }}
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
{{- if and .Release.IsUpgrade (not $running) }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- $was := .metadata.annotations | default dict }}
{{- if and (hasKey $was "synod/storage") (eq (get $was "meta.helm.sh/release-name") $.Release.Name) (eq (get $was "synod/chart" | default "synod") $.Chart.Name) }}
{{- fail (printf "nameOverride and fullnameOverride would rename %s to %s, which would be a new, empty cluster. Set them as they were. For another name, restore a backup into a new release." .metadata.name $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- with $running }}
{{- if ne (toJson .spec.selector.matchLabels) (include "synod.selector" $ | fromYaml | toJson) }}
{{- fail (printf "nameOverride and fullnameOverride would change the selector %s, which Kubernetes forbids in a StatefulSet. Set them as they were." (toJson .spec.selector.matchLabels)) }}
{{- end }}
{{- $was := .metadata.annotations | default dict }}
{{- $storage := include "synod.storage" $ }}
{{- if ne (get $was "synod/storage" | default $storage) $storage }}
{{- fail (printf "storage was %q, and Kubernetes cannot change it in a StatefulSet. Run `kubectl delete statefulset %s --cascade=orphan`, which keeps the pods, and upgrade again. See \"Grow the volumes\" in docs/operate/kubernetes.md." (get $was "synod/storage") $name) }}
{{- end }}
{{- end }}
