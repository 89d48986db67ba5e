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
          image: {{ .Values.image.repository }}:{{ required "set image.tag" .Values.image.tag }}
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
