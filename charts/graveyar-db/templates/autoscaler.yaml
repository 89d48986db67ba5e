{{- if (.Values.autoscaling).enabled }}
{{- if not .Values.storage.cql }}
{{- fail "autoscaling.enabled requires storage.cql: a cluster with volumes has 1, 3 or 5 members" }}
{{- end }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ include "graveyar-db.cluster" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "graveyar-db.labels" . | nindent 4 }}
spec:
  scaleTargetRef:
    apiVersion: graveyar.dev/v1alpha1
    kind: GraveyarCluster
    name: {{ include "graveyar-db.cluster" . | quote }}
  minReplicas: {{ .Values.autoscaling.minReplicas }}
  maxReplicas: {{ .Values.autoscaling.maxReplicas }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target:
          type: Utilization
          averageUtilization: {{ .Values.autoscaling.cpuPercent }}
{{- end }}
