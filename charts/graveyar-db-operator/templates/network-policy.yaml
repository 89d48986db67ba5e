{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "graveyar-db-operator.fullname" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "graveyar-db-operator.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "graveyar-db-operator.selector" . | nindent 6 }}
  # Egress is not restricted, because the address of the API server differs between clusters.
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: metrics
          protocol: TCP
      {{- with .Values.networkPolicy.metrics }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
