{{/* Name and labels of the cluster. */}}

{{/*
Checked here, because the API server would reject only the GraveyarCluster and leave the rest of the
release installed.
*/}}
{{- define "graveyar-db.cluster" -}}
{{- $name := default .Release.Name .Values.fullnameOverride -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $name) -}}
{{- fail (printf "%q is not a valid cluster name: it must start with a letter and contain only lower-case letters, digits and dashes. Set fullnameOverride" $name) -}}
{{- end -}}
{{- if gt (len $name) 40 -}}
{{- fail (printf "the cluster name %q has %d characters; the limit is 40. Set fullnameOverride" $name (len $name)) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- define "graveyar-db.labels" -}}
{{- with (include "graveyar-db.values" . | fromYaml).labels }}
{{- toYaml . }}
{{ end -}}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimSuffix "-" }}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ include "graveyar-db.cluster" . | quote }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* The selector of the cluster's pods and Services. */}}
{{- define "graveyar-db.selector" -}}
app.kubernetes.io/name: graveyar-db
graveyar.dev/cluster: {{ include "graveyar-db.cluster" . | quote }}
{{- end -}}

{{/* The part `tls` of the spec: the values, or the certificate of cert-manager. */}}
{{- define "graveyar-db.tls" -}}
{{- if ((.Values.certManager).issuer).name -}}
{{- if .Values.tls -}}
{{- fail "certManager.issuer.name and tls both choose certificates: set one of them" -}}
{{- end -}}
{{- $secret := dict "secretName" (printf "%s-certificate" (include "graveyar-db.cluster" .)) -}}
{{- dict "client" $secret "peers" $secret | toYaml -}}
{{- else -}}
{{- .Values.tls | default dict | toYaml -}}
{{- end -}}
{{- end -}}

{{/* Whether clients need a user: `yes` or empty. */}}
{{- define "graveyar-db.users" -}}
{{- if eq "Required" (default "Disabled" (.Values.security).mode) }}yes{{ end -}}
{{- end -}}

{{/* The Secret with the authority of the server certificate (ca.crt), or empty if clients use no TLS. */}}
{{- define "graveyar-db.authority-secret" -}}
{{- $client := (include "graveyar-db.tls" . | fromYaml).client -}}
{{- if $client -}}
{{- $client.secretName -}}
{{- else if include "graveyar-db.users" . -}}
{{- printf "%s-tls" (include "graveyar-db.cluster" .) -}}
{{- end -}}
{{- end -}}

{{/* The Secret with a client certificate; empty if clients need none. */}}
{{- define "graveyar-db.client-secret" -}}
{{- with (.Values.tls).client -}}
{{- if .clientAuthoritySecretName -}}
{{- required "tls.client.clientAuthoritySecretName requires tls.client.operatorSecretName: the operator needs a client certificate, too" (default .operatorSecretName $.Values.test.secretName) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "graveyar-db.image" -}}
{{- with .Values.image -}}
{{- if .digest -}}
{{- printf "%s@%s" .repository .digest -}}
{{- else -}}
{{- $tag := ternary .tag (toJson .tag) (kindIs "string" .tag) -}}
{{- printf "%s:%s" .repository (default $.Chart.AppVersion $tag) -}}
{{- end -}}
{{- end -}}
{{- end -}}
