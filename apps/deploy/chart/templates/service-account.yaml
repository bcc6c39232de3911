{{- $account := .Values.serviceAccount | default dict }}
{{- if $account.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- $metadata := include "flotilla.metadata" . | fromYaml }}
  {{- set $metadata "name" (include "flotilla.serviceAccount" .) | toYaml | nindent 2 }}
  {{- with $account.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- else if $account.annotations }}
{{- fail "serviceAccount.annotations needs serviceAccount.create=true; annotate an existing account yourself" }}
{{- end }}
