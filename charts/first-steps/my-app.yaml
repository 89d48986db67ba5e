# A pod in which the command `graveyar` and the SDK act as the user my-app. install.sh fills in the image.
apiVersion: apps/v1
kind: Deployment
metadata: { name: my-app }
spec:
  selector: { matchLabels: { app: my-app } }
  # After a rolling update, `kubectl exec` could choose the pod that is ending.
  strategy: { type: Recreate }
  template:
    metadata: { labels: { app: my-app } }
    spec:
      terminationGracePeriodSeconds: 1
      securityContext: { runAsNonRoot: true, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: my-app
          image: IMAGE
          command: [sleep, infinity]
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          env: [{ name: GRAVEYAR_CONNECTION_DIRECTORY, value: /var/run/graveyar }]
          volumeMounts: [{ name: graveyar, mountPath: /var/run/graveyar, readOnly: true }]
      volumes: [{ name: graveyar, secret: { secretName: my-app } }]
