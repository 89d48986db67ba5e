{{- /*
Appends an event to a new stream through the Service of the leader, and reads it back through the
Service of all members.
*/}}
{{- if and .Values.test.enabled (not .Values.hibernate) (not (include "graveyar-db.follows" .)) }}
{{- $values := include "graveyar-db.values" . | fromYaml }}
{{- $cluster := include "graveyar-db.cluster" . }}
{{- $authority := include "graveyar-db.authority-secret" . }}
{{- $identity := include "graveyar-db.client-secret" . }}
{{- $common := dict "root" . "authority" $authority "identity" $identity }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $cluster }}-test
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- $own := dict "graveyar.dev/test-of" $cluster "app.kubernetes.io/component" "test" }}
    {{- merge $own (include "graveyar-db.labels" . | fromYaml) (default dict .Values.test.labels) (default dict ($values.inheritedMetadata).labels) | toYaml | nindent 4 }}
  annotations:
    {{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
    {{- merge $hook (default dict .Values.test.annotations) | toYaml | nindent 4 }}
spec:
  restartPolicy: Never
  {{- include "graveyar-db.client-pod" . | nindent 2 }}
  initContainers:
  - name: append
    {{- $append := list "append" "helm-test-$(POD_UID)" "--type" "helm-test" "--expect" "none" "--data" (toJson (dict "release" .Release.Name "revision" .Release.Revision)) }}
    {{- include "graveyar-db.test-container" (merge (dict "address" (printf "%s-rw.%s.svc:4000" $cluster .Release.Namespace) "args" $append) $common) | nindent 4 }}
  containers:
  - name: read-back
    {{- $read := list "read" "helm-test-$(POD_UID)" "--json" }}
    {{- include "graveyar-db.test-container" (merge (dict "address" (printf "%s-r.%s.svc:4000" $cluster .Release.Namespace) "args" $read) $common) | nindent 4 }}
  {{- if $authority }}
  volumes:
    - name: authority
      secret:
        secretName: {{ $authority | quote }}
        items:
          - key: ca.crt
            path: ca.crt
    {{- if $identity }}
    - name: identity
      secret:
        secretName: {{ $identity | quote }}
        items:
          - key: tls.crt
            path: tls.crt
          - key: tls.key
            path: tls.key
    {{- end }}
  {{- end }}
{{- end }}
