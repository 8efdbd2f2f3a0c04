{{- if not .Values.security.existingSecret }}
{{- $known := dig "data" dict (lookup "v1" "Secret" .Release.Namespace (include "millrace.name" .)) }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "millrace.metadata" (list . "") | nindent 2 }}
  annotations:
    # The volumes outlast the release, and are of no use without it.
    helm.sh/resource-policy: keep
# A tool that renders the chart without asking the cluster makes new values each time. Kubernetes then refuses them.
immutable: true
data:
  {{- range list "cluster-secret" "admin-password" "node-password" }}
  {{ . }}: {{ get $known . | default (randAlphaNum 48 | b64enc) | quote }}
  {{- end }}
{{- end }}
