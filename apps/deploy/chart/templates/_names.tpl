{{/* Kubernetes appends a hash to the name of a StatefulSet, and the result must fit into a label of 63 characters. */}}
{{- define "flotilla.name" -}}
{{- contains "flotilla" .Release.Name | ternary .Release.Name (printf "%s-flotilla" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{/* The domain in which each pod has its name. */}}
{{- define "flotilla.domain" -}}
{{ include "flotilla.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* The first three pods found the cluster, and all others join them. So a change of `replicas` restarts no pod. */}}
{{- define "flotilla.join" -}}
{{- range $ordinal := until 3 -}}
{{ if $ordinal }},{{ end }}{{ include "flotilla.name" $ }}-{{ $ordinal }}.{{ include "flotilla.domain" $ }}:7410
{{- end -}}
{{- end -}}

{{/* The value of the node's option --label. */}}
{{- define "flotilla.nodeLabels" -}}
{{- $labels := list -}}
{{- range $key, $value := mergeOverwrite (dict "host" "$(NODE_NAME)" "zone" "$(ZONE)") .Values.nodeLabels -}}
{{- $labels = append $labels (printf "%s=%s" $key $value) -}}
{{- end -}}
{{ join "," $labels }}
{{- end -}}

{{/* The pods' service account; empty for the namespace's default one. An upgrade with --reuse-values may lack the value altogether. */}}
{{- define "flotilla.serviceAccount" -}}
{{- $account := .Values.serviceAccount | default dict -}}
{{- if $account.name }}{{ $account.name }}{{ else if $account.create }}{{ include "flotilla.name" . }}{{ end -}}
{{- end -}}

{{- define "flotilla.selector" -}}
app.kubernetes.io/name: flotilla
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "flotilla.metadata" -}}
name: {{ include "flotilla.name" . }}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "flotilla.selector" . | nindent 2 }}
  app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
  helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end -}}
