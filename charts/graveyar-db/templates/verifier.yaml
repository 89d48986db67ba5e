{{- /*
Runs `graveyar verify --listen`. Its pod shares no label with the members, so that experiments on
them do not select it. Its user is in _values.tpl.
*/}}
{{- if (.Values.verifier).enabled }}
{{- $cluster := include "graveyar-db.cluster" . }}
{{- $name := printf "%s-verifier" $cluster }}
{{- $selector := dict "graveyar.dev/verifier-of" $cluster }}
{{- $identity := include "graveyar-db.client-secret" . }}
{{- $metadata := dict "name" $name "namespace" .Release.Namespace "labels" (include "graveyar-db.labels" . | fromYaml) }}
{{- $follows := include "graveyar-db.follows" . }}
{{- $runs := not (or .Values.hibernate $follows) }}
{{- /*
Some storage classes bind a claim only for a pod, and `helm --wait` waits until each claim is bound.
So without the pod, only a claim that has a volume stays, because it may hold an open run. Without
an API server, as in Argo CD, a store that hibernates may have such a claim, and a standby has none.
*/}}
{{- $hasClaim := not $follows }}
{{- if not $runs }}
{{- with lookup "v1" "PersistentVolumeClaim" .Release.Namespace "" }}
{{- $hasClaim = false }}
{{- range .items }}
{{- if and (eq .metadata.name $name) .spec.volumeName }}{{ $hasClaim = true }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- if $hasClaim }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- toYaml $metadata | nindent 2 }}
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 1Gi } }
  {{- with .Values.storage.storageClassName }}
  storageClassName: {{ quote . }}
  {{- end }}
---
{{- end }}
apiVersion: v1
kind: Service
metadata:
  {{- toYaml $metadata | nindent 2 }}
spec:
  selector: {{ toJson $selector }}
  ports: [{ name: http, port: 8080, targetPort: http }]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- toYaml $metadata | nindent 2 }}
spec:
  # A store that takes no appends on purpose would look like a pause.
  replicas: {{ ternary 1 0 $runs }}
  strategy: { type: Recreate }
  selector: { matchLabels: {{ toJson $selector }} }
  template:
    metadata:
      labels:
        {{- merge (dict "app.kubernetes.io/name" "graveyar-verifier") $selector (default dict .Values.verifier.labels) | toYaml | nindent 8 }}
    spec:
      {{- include "graveyar-db.client-pod" . | nindent 6 }}
      containers:
        - name: verifier
          image: {{ include "graveyar-db.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - verify
            - --listen=[::]:8080
            - --connection-directory=/var/run/graveyar
            - --state=/state
            - --duration=1h
            - --rate={{ default 10 .Values.verifier.rate }}
            - --max-pause={{ default 15 .Values.verifier.maxPauseSeconds }}s
            {{- if $identity }}
            - --tls-cert=/etc/graveyar/identity/tls.crt
            - --tls-key=/etc/graveyar/identity/tls.key
            {{- end }}
          ports: [{ name: http, containerPort: 8080 }]
          readinessProbe: { tcpSocket: { port: http }, periodSeconds: 2 }
          resources: { requests: { cpu: 50m, memory: 128Mi }, limits: { memory: 256Mi } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: state, mountPath: /state }
            - { name: user, mountPath: /var/run/graveyar, readOnly: true }
            {{- if $identity }}
            - { name: identity, mountPath: /etc/graveyar/identity, readOnly: true }
            {{- end }}
      volumes:
        - { name: state, persistentVolumeClaim: { claimName: {{ quote $name }} } }
        - { name: user, secret: { secretName: {{ quote $name }} } }
        {{- if $identity }}
        - { name: identity, secret: { secretName: {{ quote $identity }} } }
        {{- end }}
{{- end }}
