{{- if and .Values.rbac.create (not .Values.watchNamespaces) }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "graveyar-db-operator.fullname" . | quote }}
  labels:
    {{- include "graveyar-db-operator.labels" . | nindent 4 }}
rules:
  {{- include "graveyar-db-operator.rules" . | nindent 2 }}
  # The zones of nodes, for scheduling.leaderZone.
  - apiGroups: ['']
    resources: [nodes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "graveyar-db-operator.fullname" . | quote }}
  labels:
    {{- include "graveyar-db-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "graveyar-db-operator.fullname" . | quote }}
subjects:
  - kind: ServiceAccount
    name: {{ include "graveyar-db-operator.account" . | quote }}
    namespace: {{ .Release.Namespace | quote }}
---
# Whoever may edit a namespace may ask for users and their objects there. Each cluster says what they get.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "graveyar-db-operator.fullname" . }}-users
  labels:
    {{- include "graveyar-db-operator.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: 'true'
rules:
  - apiGroups: [graveyar.dev]
    resources: [graveyarusers, graveyarconsumergroups, graveyarprojections, graveyarindexes]
    verbs: [get, list, watch, create, update, patch, delete, deletecollection]
{{- end }}
