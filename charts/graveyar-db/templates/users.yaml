{{- $seen := dict }}
{{- range (include "graveyar-db.values" . | fromYaml).users }}
{{- $namespace := .namespace | default $.Release.Namespace }}
{{- $key := printf "%s/%s" $namespace .name }}
{{- if hasKey $seen $key }}
{{- fail (printf "users: %s is listed twice; put all its grants into one entry" $key) }}
{{- end }}
{{- $_ := set $seen $key true }}
---
apiVersion: graveyar.dev/v1alpha1
kind: GraveyarUser
metadata:
  name: {{ quote .name }}
  namespace: {{ quote $namespace }}
  labels:
    {{- include "graveyar-db.labels" $ | nindent 4 }}
spec:
  cluster:
    name: {{ include "graveyar-db.cluster" $ | quote }}
    namespace: {{ quote $.Release.Namespace }}
  {{- omit . "name" "namespace" | toYaml | nindent 2 }}
{{- end }}
