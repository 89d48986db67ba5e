{{/* What the specs of the test pod and of the verifier have in common. */}}
{{- define "graveyar-db.client-pod" -}}
{{- $values := include "graveyar-db.values" . | fromYaml -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- with $values.image.pullSecrets }}
imagePullSecrets:
  {{- toYaml . | nindent 4 }}
{{- end }}
{{- with $values.scheduling.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 4 }}
{{- end }}
{{- with $values.scheduling.tolerations }}
tolerations:
  {{- toYaml . | nindent 4 }}
{{- end }}
securityContext:
  {{- $context := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") }}
  {{- $given := default dict $values.pod.securityContext }}
  {{- $user := default 65532 $given.runAsUser }}
  {{- if not $values.pod.platformIds }}
  {{- $context = merge $context (dict "runAsUser" $user "runAsGroup" $user "fsGroup" $user) }}
  {{- end }}
  {{- mergeOverwrite $context $given | toYaml | nindent 4 }}
{{- end -}}
