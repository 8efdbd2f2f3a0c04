apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "millrace.metadata" (list . "-config") | nindent 2 }}
data:
  replicas: {{ int .Values.replicas | quote }}
  security-mode: {{ .Values.security.mode }}
  server.properties: |
    {{- include "millrace.serverProperties" . | trimSuffix "\n" | nindent 4 }}
  client.properties: |
    {{- include "millrace.clientProperties" . | nindent 4 }}
