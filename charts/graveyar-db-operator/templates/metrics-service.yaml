apiVersion: v1
kind: Service
metadata:
  name: {{ include "graveyar-db-operator.fullname" . }}-metrics
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "graveyar-db-operator.labels" . | nindent 4 }}
spec:
  type: ClusterIP
  selector:
    {{- include "graveyar-db-operator.selector" . | nindent 4 }}
  ports:
    - name: metrics
      port: 8080
      targetPort: metrics
      protocol: TCP
