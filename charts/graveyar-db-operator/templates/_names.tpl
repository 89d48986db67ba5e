{{/* Names and labels of the objects of this release. */}}

{{- define "graveyar-db-operator.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 63 | trimSuffix "-" -}}
{{- end -}}

{{/*
Checked here, because the API server would reject only the Service and leave the rest of the release
installed.
*/}}
{{- define "graveyar-db-operator.fullname" -}}
{{- $fullname := .Values.fullnameOverride -}}
{{- if not $fullname -}}
{{- $name := include "graveyar-db-operator.name" . -}}
{{- $whole := ternary .Release.Name (printf "%s-%s" .Release.Name $name) (contains $name .Release.Name) -}}
{{- $fullname = regexReplaceAll "-+$" ($whole | trunc 53) "" -}}
{{- end -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $fullname) -}}
{{- fail (printf "%q is not a valid object name: it must start with a letter and contain only lower-case letters, digits and dashes. Set fullnameOverride" $fullname) -}}
{{- end -}}
{{- $fullname -}}
{{- end -}}

{{- define "graveyar-db-operator.selector" -}}
app.kubernetes.io/name: {{ include "graveyar-db-operator.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "graveyar-db-operator.labels" -}}
{{- with .Values.commonLabels }}
{{- toYaml . }}
{{ end -}}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimSuffix "-" }}
{{ include "graveyar-db-operator.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{- define "graveyar-db-operator.account" -}}
{{- if .Values.serviceAccount.create -}}
{{- default (include "graveyar-db-operator.fullname" .) .Values.serviceAccount.name -}}
{{- else if and .Values.rbac.create (not .Values.serviceAccount.name) -}}
{{- fail (printf "serviceAccount.create=false requires serviceAccount.name: otherwise the service account \"default\" of the namespace %s would get the operator's rights, and so would every pod that uses it. Set serviceAccount.name, or set rbac.create=false" .Release.Namespace) -}}
{{- else -}}
{{- default "default" .Values.serviceAccount.name -}}
{{- end -}}
{{- end -}}

{{- define "graveyar-db-operator.image" -}}
{{- with .Values.image -}}
{{- if .digest -}}
{{- printf "%s@%s" .repository .digest -}}
{{- else -}}
{{- $tag := ternary .tag (toJson .tag) (kindIs "string" .tag) -}}
{{- printf "%s:%s" .repository (default $.Chart.AppVersion $tag) -}}
{{- end -}}
{{- end -}}
{{- end -}}
