{{- $name := include "millrace.name" . -}}
{{- $metrics := .Values.metrics -}}
{{- if $metrics.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "millrace.metadata" (list . "") | nindent 2 }}
    {{- with $metrics.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "millrace.selector" . | nindent 6 }}
  endpoints:
    - port: http
      path: /metrics
      interval: {{ quote $metrics.serviceMonitor.interval }}
      {{- with $metrics.serviceMonitor.basicAuthSecret }}
      basicAuth:
        username: { name: {{ quote . }}, key: username }
        password: { name: {{ quote . }}, key: password }
      {{- end }}
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ $name }} }
        # The address of a pod changes with each restart, and its name does not.
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
        # Only the dashboards of Strimzi need these.
        - { action: replace, targetLabel: kubernetes_pod_name, sourceLabels: [__meta_kubernetes_pod_name] }
        - { action: replace, targetLabel: strimzi_io_cluster, replacement: {{ $name }} }
        - { action: replace, targetLabel: strimzi_io_name, replacement: {{ $name }}-kafka }
{{- end }}
{{- if $metrics.rules.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "millrace.metadata" (list . "") | nindent 2 }}
    {{- with $metrics.rules.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- $own := printf "job=%q, namespace=%q" $name .Release.Namespace }}
  {{- include "millrace.linkedFile" (list . "files/alerts.yaml") | replace "job=\"millrace\"" $own | nindent 2 }}
{{- end }}
{{- if $metrics.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "millrace.metadata" (list . "-dashboard") | nindent 2 }}
    {{- with $metrics.dashboard.labels }}{{ toYaml . | nindent 4 }}{{ end }}
data:
  millrace.json: {{ include "millrace.linkedFile" (list . "files/dashboard.json") | toJson }}
{{- end }}

{{- /* The content of a link to deploy/monitoring. Where git makes no links, such a file contains only its target. */}}
{{- define "millrace.linkedFile" -}}
{{- $text := (first .).Files.Get (last .) -}}
{{- if not (contains "\n" $text) }}{{ fail (printf "%s must be a symbolic link; check it out with core.symlinks=true" (last .)) }}{{ end -}}
{{- $text -}}
{{- end }}
