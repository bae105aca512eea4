{{- /* Refuses settings that would keep a pod from starting. It renders nothing. files/flags.json is generated from the flags' declarations. */}}
{{- include "synod.normalize" . }}
{{- $flags := .Files.Get "files/flags.json" | fromJson }}
{{- $given := include "synod.flags" . | fromYaml }}
{{- range $key := list "settings" "uncheckedSettings" }}
{{- range $setting, $_ := get $.Values $key | include "synod.settings" | fromJson }}
{{- if or (hasKey $given $setting) (regexMatch "^(name|size|with|zone(-of-node)?|base-port|restore(-key)?|as-copy|backup|backup-target|cluster-key)$" $setting) }}
{{- fail (printf "%s.%s cannot be set, because the chart sets that flag from its other values. See values.yaml." $key $setting) }}
{{- end }}
{{- end }}
{{- end }}

{{- $isLaterImage := semverCompare (print ">" .Chart.AppVersion) (include "synod.imageRelease" .) }}
{{- range $setting, $text := include "synod.settings" .Values.settings | fromJson }}
{{- if has $setting $flags.refused }}
{{- fail (printf "settings.%s cannot be set, because the members take care of that themselves. Leave it out." $setting) }}
{{- else if hasKey $flags.taken $setting }}
{{- $form := get $flags.forms (get $flags.taken $setting) }}
{{- /* A later release may take further values. */}}
{{- if and $form $text (not $isLaterImage) (not (regexMatch $form $text)) }}
{{- fail (printf "settings.%s is %q, and must be %s." $setting $text (get $flags.taken $setting)) }}
{{- end }}
{{- else }}
{{- $close := include "synod.closest" (list (kebabcase $setting | trimAll "-") (keys $flags.taken | sortAlpha)) }}
{{- if or $close (not $isLaterImage) (not (regexMatch "^[a-z][a-z0-9-]*$" $setting)) }}
{{- fail (printf "settings.%s is not a flag of Synod %s. %s If your image knows this flag, put it into uncheckedSettings." $setting $.Chart.AppVersion (empty $close | ternary "See docs/reference/configuration.md." (printf "Did you mean %s?" $close))) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Takes a word and a list. Gives the item that shares the most pairs of letters with the word, if that is at least two thirds. */}}
{{- define "synod.closest" -}}
{{- $word := print "^" (first .) "$" }}
{{- $best := "" }}
{{- $bestPercent := 65 }}
{{- range last . }}
  {{- $item := print "^" . "$" }}
  {{- $shared := 0 }}
  {{- range $at := until (sub (len $word) 1 | int) }}
    {{- if contains (substr $at (add $at 2 | int) $word) $item }}{{ $shared = add1 $shared }}{{ end }}
  {{- end }}
  {{- $percent := div (mul 200 $shared) (add (len $word) (len $item) -2) }}
  {{- if gt $percent $bestPercent }}{{ $best = . }}{{ $bestPercent = $percent }}{{ end }}
{{- end }}
{{- $best }}
{{- end }}
