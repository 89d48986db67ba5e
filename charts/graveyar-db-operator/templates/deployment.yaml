{{- if eq "false" (toString .Values.enabled) }}
{{- fail "enabled=false only works as the condition of a dependency in a parent chart" }}
{{- end }}
{{- $replicas := int (default .Values.replicas .Values.replicaCount) -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "graveyar-db-operator.fullname" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "graveyar-db-operator.labels" . | nindent 4 }}
spec:
  replicas: {{ $replicas }}
  selector:
    matchLabels:
      {{- include "graveyar-db-operator.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (dict) .Values.podLabels (include "graveyar-db-operator.labels" . | fromYaml) | toYaml | nindent 8 }}
        # The NetworkPolicies of clusters select this label.
        graveyar.dev/component: operator
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "graveyar-db-operator.account" . | quote }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      {{- with concat .Values.image.pullSecrets (default list .Values.imagePullSecrets) | uniq }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        {{- $context := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") }}
        {{- $given := default dict .Values.podSecurityContext }}
        {{- $user := default 65532 $given.runAsUser }}
        {{- $isOpenShift := .Capabilities.APIVersions.Has "security.openshift.io/v1" }}
        {{- if not (ternary .Values.platformIds $isOpenShift (hasKey .Values "platformIds")) }}
        {{- $context = merge $context (dict "runAsUser" $user "runAsGroup" $user) }}
        {{- end }}
        {{- mergeOverwrite $context $given | toYaml | nindent 8 }}
      containers:
        - name: operator
          image: {{ include "graveyar-db-operator.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [node, /app/dist/operator/main.js]
          env:
            - name: OPERATOR_IDENTITY
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: OPERATOR_LEASE_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: OPERATOR_LEASE_NAME
              value: {{ include "graveyar-db-operator.fullname" . | quote }}
            {{- with uniq .Values.watchNamespaces }}
            - name: OPERATOR_NAMESPACES
              value: {{ join "," . | quote }}
            {{- end }}
            - name: OPERATOR_LOG_LEVEL
              value: {{ .Values.logLevel | quote }}
            - name: OPERATOR_METRICS_HOST
              value: '::'
            - name: OPERATOR_METRICS_PORT
              value: '8080'
          ports:
            - name: metrics
              containerPort: 8080
              protocol: TCP
          startupProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 60
          livenessProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 5
            timeoutSeconds: 2
          {{- with .Values.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            privileged: false
            readOnlyRootFilesystem: true
            runAsNonRoot: true
            capabilities:
              drop: [ALL]
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: tmp
          emptyDir: {}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- $spread := .Values.topologySpreadConstraints }}
      {{- if and (not (hasKey .Values "topologySpreadConstraints")) (gt $replicas 1) }}
      {{- /* Preferred, not required: two operators on one node are better than one. */}}
      {{- $soft := dict "maxSkew" 1 "whenUnsatisfiable" "ScheduleAnyway" "matchLabelKeys" (list "pod-template-hash") }}
      {{- $spread = list (merge (dict "topologyKey" "kubernetes.io/hostname") $soft) (merge (dict "topologyKey" "topology.kubernetes.io/zone") $soft) }}
      {{- end }}
      {{- with $spread }}
      topologySpreadConstraints:
        {{- range . }}
        {{- $own := dict "matchLabels" (include "graveyar-db-operator.selector" $ | fromYaml) }}
        - {{ toYaml (set . "labelSelector" (get . "labelSelector" | default $own)) | nindent 10 | trim }}
        {{- end }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
