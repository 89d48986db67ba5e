{{- if and (.Values.alerts).enabled (not .Values.hibernate) }}
{{- if not .Values.serviceMonitor.enabled }}
{{- fail "alerts.enabled needs serviceMonitor.enabled: without the metrics, the rules report that there is no leader" }}
{{- end }}
{{- $cluster := include "graveyar-db.cluster" . }}
{{- $selector := printf "namespace=%q,job=\"%s-peers\"" .Release.Namespace $cluster }}
{{- $rules := .Files.Get "files/alerts.yaml" | replace "job=\"graveyar\"" $selector | fromYaml }}
{{- if include "graveyar-db.follows" . }}
{{- /* A standby neither leads nor archives, and only its own lag says whether it is behind. */}}
{{- $kept := list }}
{{- range (first $rules.groups).rules }}
{{- if eq .alert "GraveyarMemberBehind" }}
{{- $_ := set . "expr" (printf "absent(graveyar_store_lag_seconds{%s} <= 60 or graveyar_snapshot_advancing{%s} == 1)" $selector $selector) }}
{{- $_ = set .annotations "summary" "The standby is more than a minute behind its primary, or does not run." }}
{{- end }}
{{- if not (has .alert (list "GraveyarNoLeader" "GraveyarArchiveBehind")) }}
{{- $kept = append $kept . }}
{{- end }}
{{- end }}
{{- $_ := set (first $rules.groups) "rules" $kept }}
{{- end }}
{{- range (first $rules.groups).rules }}
{{- $_ := set .labels "namespace" $.Release.Namespace }}
{{- $_ = set .labels "graveyar_cluster" $cluster }}
{{- if $.Values.alerts.manualUrl }}
{{- $_ = set .annotations "runbook_url" (printf "%s/%s" (trimSuffix "/" $.Values.alerts.manualUrl) (trimPrefix "docs/" .annotations.runbook_url)) }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $cluster | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- merge (dict) (default (dict) .Values.alerts.labels) (include "graveyar-db.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  {{- toYaml $rules | nindent 2 }}
{{- end }}
