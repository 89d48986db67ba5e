{{- if .Values.crds.enabled }}
{{- /* A template instead of files in crds/, because Helm never upgrades those. */}}
{{- range $plural := list "graveyarclusters" "graveyarusers" "graveyarconsumergroups" "graveyarprojections" "graveyarindexes" }}
{{- $definition := $.Files.Get (printf "files/%s.json" $plural) | fromJson }}
{{- $metadata := dict "name" $definition.metadata.name "labels" (include "graveyar-db-operator.labels" $ | fromYaml) }}
{{- if $.Values.crds.keep }}
{{- $_ := set $metadata "annotations" (dict "helm.sh/resource-policy" "keep") }}
{{- end }}
---
{{ toYaml (mergeOverwrite $definition (dict "metadata" $metadata)) }}
{{- end }}
{{- end }}
