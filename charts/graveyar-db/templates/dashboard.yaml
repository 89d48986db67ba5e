{{- if (.Values.dashboard).enabled }}
{{- $cluster := include "graveyar-db.cluster" . }}
{{- $dashboard := .Files.Get "files/dashboard.json" | fromJson }}
{{- /* Grafana loads no two dashboards with the same uid or title. */}}
{{- $_ := set $dashboard "uid" (printf "%s/%s" .Release.Namespace $cluster | sha256sum | trunc 16 | printf "graveyar-%s") }}
{{- $_ = set $dashboard "title" (printf "graveyar_db %s/%s" .Release.Namespace $cluster) }}
{{- $chosen := dict "namespace" .Release.Namespace "job" (printf "%s-peers" $cluster) }}
{{- range $variable := $dashboard.templating.list }}
{{- with get $chosen $variable.name }}
{{- $_ = set $variable "current" (dict "text" . "value" .) }}
{{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $cluster }}-dashboard
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- merge (dict) (default (dict) .Values.dashboard.labels) (include "graveyar-db.labels" . | fromYaml) | toYaml | nindent 4 }}
data:
  graveyar-{{ .Release.Namespace }}-{{ $cluster }}.json: {{ toJson $dashboard | quote }}
{{- end }}
