{{/*
Rights of the operator in the namespaces that it manages. It deletes only StatefulSets, pods and
claims. It may delete the other kinds because OpenShift (OwnerReferencesPermissionEnforcement)
requires that right for changing the owner of an object.
*/}}
{{- define "graveyar-db-operator.rules" -}}
- apiGroups: [graveyar.dev]
  resources: [graveyarclusters, graveyarusers]
  verbs: [get, list, watch]
- apiGroups: [graveyar.dev]
  resources: [graveyarclusters/status, graveyarusers/status]
  verbs: [update]
# The operator patches only their finalizers.
- apiGroups: [graveyar.dev]
  resources: [graveyarconsumergroups, graveyarprojections, graveyarindexes]
  verbs: [get, list, watch, patch]
- apiGroups: [graveyar.dev]
  resources: [graveyarconsumergroups/status, graveyarprojections/status, graveyarindexes/status]
  verbs: [update]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [apps]
  resources: [deployments]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: ['']
  resources: [services, serviceaccounts]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, patch, delete]
# The operator can only grant rights that it has: members get, list and patch pods.
- apiGroups: [rbac.authorization.k8s.io]
  resources: [roles, rolebindings]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: ['']
  resources: [pods]
  verbs: [get, list, watch, patch, delete]
- apiGroups: ['']
  resources: [persistentvolumeclaims]
  verbs: [list, watch, patch, delete]
# The operator writes Events, and reads those of StatefulSets that cannot create their pod.
- apiGroups: ['']
  resources: [events]
  verbs: [list, create, patch]
{{- if or .Values.rbac.secrets .Values.rbac.secretNames }}
# Certificates, passwords and tokens of clusters and users. Secrets are read one by one, because the
# right to list or watch them cannot be limited to names.
- apiGroups: ['']
  resources: [secrets]
  verbs: [get, create, patch, delete]
  {{- with uniq .Values.rbac.secretNames }}
  resourceNames:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- end -}}
