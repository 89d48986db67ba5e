{{/*
The values as YAML, with the usual names of other charts folded into ours. Maps are merged, and
lists joined; in a conflict, the usual name wins.
*/}}
{{- define "graveyar-db.values" -}}
{{- if eq "false" (toString .Values.enabled) -}}
{{- fail "enabled=false only works as the condition of a dependency in a parent chart" -}}
{{- end -}}
{{- $values := deepCopy (merge (dict) .Values) -}}
{{- $aliases := list
  "replicaCount replicas" "imagePullSecrets image.pullSecrets"
  "commonLabels labels" "commonLabels inheritedMetadata.labels"
  "podLabels pod.labels" "podAnnotations pod.annotations" "podSecurityContext pod.securityContext"
  "nodeSelector scheduling.nodeSelector" "tolerations scheduling.tolerations" "affinity scheduling.affinity"
  "topologySpreadConstraints scheduling.topologySpreadConstraints" "priorityClassName scheduling.priorityClassName"
  "extraEnv env" "extraEnvFrom envFrom" "extraVolumes volumes" "extraVolumeMounts volumeMounts" -}}
{{- range $aliases -}}
{{- $path := splitList "." (last (splitList " " .)) -}}
{{- with get $.Values (first (splitList " " .)) -}}
{{- $parent := $values -}}
{{- range initial $path -}}
{{- $parent = get (set $parent . (get $parent . | default dict)) . -}}
{{- end -}}
{{- $own := get $parent (last $path) -}}
{{- $both := . -}}
{{- if and $own (kindIs "map" .) }}{{ $both = mergeOverwrite $own . }}{{ end -}}
{{- if and $own (kindIs "slice" .) }}{{ $both = concat $own . | uniq }}{{ end -}}
{{- $_ := set $parent (last $path) $both -}}
{{- end -}}
{{- end -}}
{{- if and (.Capabilities.APIVersions.Has "security.openshift.io/v1") (not (hasKey $values.pod "platformIds")) -}}
{{- $_ := set $values.pod "platformIds" true -}}
{{- end -}}
{{- if ($values.verifier).enabled -}}
{{- $grant := dict "actions" (list "read" "append" "delete") "streams" "graveyar-verify-*" -}}
{{- $status := dict "actions" (list "cluster-read") "streams" "*" -}}
{{- $user := dict "name" (printf "%s-verifier" (include "graveyar-db.cluster" .)) "grants" (list $grant $status) -}}
{{- $_ := set $values "users" (append ($values.users | default list) $user) -}}
{{- end -}}
{{- /* The operator gives a user only what a rule allows its namespace. */ -}}
{{- range $values.users -}}
{{- $rule := dict "namespaces" (list (.namespace | default $.Release.Namespace)) "grants" .grants -}}
{{- $_ := set $values "access" (append ($values.access | default list) $rule) -}}
{{- end -}}
{{- /* A custom resource takes whole numbers and strings, but no fractions. */ -}}
{{- range $amounts := $values.resources -}}
{{- range $name, $amount := $amounts -}}
{{- if and (kindIs "float64" $amount) (ne (floor $amount) $amount) }}{{ $_ := set $amounts $name (toJson $amount) }}{{ end -}}
{{- end -}}
{{- end -}}
{{- /* YAML reads the size 0 as a number. */ -}}
{{- range $key, $size := pick ($values.settings | default dict) "reclaimRate" "diskReserve" -}}
{{- $_ := set $values.settings $key (toString $size) -}}
{{- end -}}
{{- /* The server reads lists with commas, and maps as JSON. An empty one is not set. */ -}}
{{- range $key, $value := $values.config -}}
{{- if has (toJson $value) (list "null" "[]" "{}") }}{{ $_ := unset $values.config $key -}}
{{- else if kindIs "slice" $value }}{{ $_ := set $values.config $key (join "," $value) -}}
{{- else if not (kindIs "string" $value) }}{{ $_ := set $values.config $key (toJson $value) -}}
{{- end -}}
{{- end -}}
{{- toYaml $values -}}
{{- end -}}

{{/* Not empty if the cluster is a standby that is not to be promoted. */}}
{{- define "graveyar-db.follows" -}}
{{- if and .Values.standby (not (.Values.standby).promote) }}true{{ end -}}
{{- end -}}
