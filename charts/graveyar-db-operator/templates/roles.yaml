{{- if .Values.rbac.create }}
{{- range $namespace := uniq .Values.watchNamespaces }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "graveyar-db-operator.fullname" $ | quote }}
  namespace: {{ $namespace | quote }}
  labels:
    {{- include "graveyar-db-operator.labels" $ | nindent 4 }}
rules:
  {{- include "graveyar-db-operator.rules" $ | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "graveyar-db-operator.fullname" $ | quote }}
  namespace: {{ $namespace | quote }}
  labels:
    {{- include "graveyar-db-operator.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "graveyar-db-operator.fullname" $ | quote }}
subjects:
  - kind: ServiceAccount
    name: {{ include "graveyar-db-operator.account" $ | quote }}
    namespace: {{ $.Release.Namespace | quote }}
---
{{- end }}
# Leader election with a Lease in the operator's namespace. The right to create
# objects cannot be limited to a name.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "graveyar-db-operator.fullname" . }}-election
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "graveyar-db-operator.labels" . | nindent 4 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ include "graveyar-db-operator.fullname" . | quote }}]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "graveyar-db-operator.fullname" . }}-election
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "graveyar-db-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "graveyar-db-operator.fullname" . }}-election
subjects:
  - kind: ServiceAccount
    name: {{ include "graveyar-db-operator.account" . | quote }}
    namespace: {{ .Release.Namespace | quote }}
{{- end }}
