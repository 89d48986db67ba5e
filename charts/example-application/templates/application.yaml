{{- $image := printf "%s:%v" .Values.image.repository (.Values.image.tag | default .Chart.Version) }}
{{- if not .Values.image.tag }}
{{- $namespace := .Values.cluster.namespace | default .Release.Namespace }}
{{- with lookup "graveyar.dev/v1alpha1" "GraveyarCluster" $namespace .Values.cluster.name }}
{{- $image = .spec.image.reference }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata: { name: invoicer }
spec:
  selector: { matchLabels: { app: invoicer } }
  template:
    metadata: { labels: { app: invoicer } }
    spec:
      containers:
        - name: invoicer
          image: {{ quote $image }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [node, --input-type=module, --eval, {{ .Files.Get "files/invoicer.mjs" | toJson }}]
          env:
            - { name: GRAVEYAR_CONNECTION_DIRECTORY, value: /var/run/graveyar }
            - name: WEBHOOK_SECRET
              valueFrom: { secretKeyRef: { name: {{ quote .Values.webhookSecret }}, key: secret } }
          readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 }
          volumeMounts: [{ name: graveyar, mountPath: /var/run/graveyar, readOnly: true }]
      volumes: [{ name: graveyar, secret: { secretName: invoicer } }]
---
apiVersion: v1
kind: Service
metadata: { name: invoicer }
spec:
  selector: { app: invoicer }
  ports: [{ port: 8080 }]
