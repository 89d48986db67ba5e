{{- if gt (int (default .Values.replicas .Values.replicaCount)) 1 }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "graveyar-db-operator.fullname" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "graveyar-db-operator.labels" . | nindent 4 }}
spec:
  # Not created for a single operator, where it would have no effect.
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "graveyar-db-operator.selector" . | nindent 6 }}
{{- end }}
