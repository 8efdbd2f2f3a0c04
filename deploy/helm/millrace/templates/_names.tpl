{{/* 52 characters leave room for the endings that Kubernetes and this chart add. */}}
{{- define "millrace.name" -}}
{{- $plain := ternary .Release.Name (printf "%s-millrace" .Release.Name) (contains "millrace" .Release.Name) -}}
{{- .Values.fullnameOverride | default $plain | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{/* The domain in which each pod has its name. */}}
{{- define "millrace.domain" -}}
{{ include "millrace.name" . }}-pods.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The addresses of the seeds. Takes the root and a port. */}}
{{- define "millrace.seeds" -}}
{{- $root := first . -}}
{{- range $ordinal := until (int $root.Values.seeds) -}}
{{ if $ordinal }},{{ end }}{{ include "millrace.name" $root }}-{{ $ordinal }}.{{ include "millrace.domain" $root }}:{{ last $ }}
{{- end -}}
{{- end }}

{{- define "millrace.secret" -}}
{{ .Values.security.existingSecret | default (include "millrace.name" .) }}
{{- end }}

{{- define "millrace.releaseSelector" -}}
app.kubernetes.io/name: millrace
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Selects the nodes, but not the pods of hooks. */}}
{{- define "millrace.selector" -}}
{{ include "millrace.releaseSelector" . }}
app.kubernetes.io/component: node
{{- end }}

{{- define "millrace.labels" -}}
{{ include "millrace.releaseSelector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* The metadata of an object, which ends with its labels. Takes the root and the ending of the name. */}}
{{- define "millrace.metadata" -}}
{{- $root := first . -}}
name: {{ include "millrace.name" $root }}{{ last . }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "millrace.labels" $root | nindent 2 }}
{{- end }}
