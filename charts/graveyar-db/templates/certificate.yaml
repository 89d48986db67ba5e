{{- with (.Values.certManager).issuer }}
{{- if .name }}
{{- $cluster := include "graveyar-db.cluster" $ }}
{{- $namespace := $.Release.Namespace }}
{{- $domain := default "cluster.local" $.Values.clusterDomain }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $cluster }}-certificate
  namespace: {{ $namespace | quote }}
  labels:
    {{- include "graveyar-db.labels" $ | nindent 4 }}
spec:
  secretName: {{ $cluster }}-certificate
  issuerRef:
    name: {{ .name | quote }}
    kind: {{ .kind }}
    group: {{ .group }}
  commonName: {{ $cluster | quote }}
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
  # Members are both servers and clients of each other.
  usages: [digital signature, server auth, client auth]
  dnsNames:
    - localhost
    - '*.{{ $cluster }}-peers.{{ $namespace }}.svc'
    - '*.{{ $cluster }}-peers.{{ $namespace }}.svc.{{ $domain }}'
    {{- with $.Values.peerDomain }}
    - '*.{{ . }}'
    {{- end }}
    {{- with $.Values.standbyHost }}
    - {{ regexReplaceAll "^[^.]+" . "primary" }}
    {{- end }}
    {{- if include "graveyar-db.follows" $ }}
    - standby.{{ $.Values.standby.primaryDomain }}
    {{- end }}
    {{- range $service := list "rw" "r" "peers" }}
    {{- range $end := list "" (printf ".%s" $namespace) (printf ".%s.svc" $namespace) (printf ".%s.svc.%s" $namespace $domain) }}
    - {{ printf "%s-%s%s" $cluster $service $end }}
    {{- end }}
    {{- end }}
    {{- range $.Values.security.hosts }}
    {{- if not (regexMatch "^([0-9.]+|.*:.*)$" .) }}
    - {{ . | quote }}
    {{- end }}
    {{- end }}
  {{- $addresses := list }}
  {{- range $.Values.security.hosts }}
  {{- if regexMatch "^([0-9.]+|.*:.*)$" . }}
  {{- $addresses = append $addresses . }}
  {{- end }}
  {{- end }}
  {{- with $addresses }}
  ipAddresses:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}
