{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "graveyar-db-operator.account" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "graveyar-db-operator.labels" . | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
# The Deployment mounts the token explicitly.
automountServiceAccountToken: false
{{- end }}
