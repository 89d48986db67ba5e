{{- if .Values.networkPolicy.enabled }}
{{- $otherSite := list }}
{{- if or .Values.standbyHost (include "graveyar-db.follows" .) }}
{{- $otherSite = .Values.networkPolicy.otherSite }}
{{- if not $otherSite }}
{{- fail "standby and standbyHost need networkPolicy.otherSite: without it, the network policy blocks connections from the other site to the peer port" }}
{{- end }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "graveyar-db.cluster" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "graveyar-db.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "graveyar-db.selector" . | nindent 6 }}
  {{- with .Values.networkPolicy.egress }}
  policyTypes: [Ingress, Egress]
  egress:
    - to:
        - podSelector:
            matchLabels:
              {{- include "graveyar-db.selector" $ | nindent 14 }}
    {{- with $otherSite }}
    - ports: [{ port: 4002, protocol: TCP }]
      to:
        {{- toYaml . | nindent 8 }}
    {{- end }}
    # DNS. The name servers of OpenShift listen on port 5353.
    - ports:
        - { port: 53, protocol: UDP }
        - { port: 53, protocol: TCP }
        - { port: 5353, protocol: UDP }
        - { port: 5353, protocol: TCP }
    {{- toYaml . | nindent 4 }}
  {{- else }}
  # Not Egress: members must reach the API server, and the target of their archive.
  policyTypes: [Ingress]
  {{- end }}
  ingress:
    # Members connect to the peer port, and to the client port to forward calls to the leader.
    - ports:
        - port: peers
          protocol: TCP
        - port: grpc
          protocol: TCP
      from:
        - podSelector:
            matchLabels:
              {{- include "graveyar-db.selector" . | nindent 14 }}
    {{- with $otherSite }}
    - ports: [{ port: peers, protocol: TCP }]
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
    # The operator, in any namespace.
    - ports:
        - port: grpc
          protocol: TCP
      from:
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              graveyar.dev/component: operator
    - ports:
        - port: grpc
          protocol: TCP
        {{- if (.Values.config).kurrentPort }}
        - port: kurrent
          protocol: TCP
        {{- end }}
        {{- if (.Values.config).webPort }}
        - port: web
          protocol: TCP
        {{- end }}
      {{- with .Values.networkPolicy.clients }}
      from:
        {{- toYaml . | nindent 8 }}
        {{- if $.Values.test.enabled }}
        - podSelector:
            matchLabels:
              graveyar.dev/test-of: {{ include "graveyar-db.cluster" $ | quote }}
        {{- end }}
        {{- if ($.Values.verifier).enabled }}
        - podSelector:
            matchLabels:
              graveyar.dev/verifier-of: {{ include "graveyar-db.cluster" $ | quote }}
        {{- end }}
      {{- end }}
    - ports:
        - port: metrics
          protocol: TCP
      {{- with .Values.networkPolicy.metrics }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
