{{/* What the pods of nodes and of hooks have in common. */}}
{{- define "millrace.pod" -}}
automountServiceAccountToken: false
# A Service named kafka or millrace would set variables that look like settings.
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "millrace.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext: {{ toJson .Values.securityContext }}
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{/* A variable from the Secret of the cluster. Takes the root, the variable, the key, and whether that may be missing. */}}
{{- define "millrace.secretVariable" -}}
- name: {{ index . 1 }}
  valueFrom:
    secretKeyRef: { name: {{ include "millrace.secret" (first .) | quote }}, key: {{ index . 2 }}, optional: {{ last . }} }
{{- end }}

{{/*
A Job that runs a command as a client of the cluster. Takes a dictionary: root, name, events, retries, script, and optionally
hasUsers. A hook before an upgrade sees the ConfigMap of the running release. Before the first install there is none, and
tools such as Argo CD run the hook then too, so all that it refers to is optional.
*/}}
{{- define "millrace.hook" -}}
{{- $root := .root -}}
{{- $security := $root.Values.security -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "millrace.metadata" (list $root (printf "-%s" .name)) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ .events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: {{ .retries }}
  template:
    metadata:
      labels:
        {{- include "millrace.releaseSelector" $root | nindent 8 }}
        app.kubernetes.io/component: hook
      annotations: {{ toJson $root.Values.hooks.podAnnotations }}
    spec:
      restartPolicy: Never
      {{- include "millrace.pod" $root | nindent 6 }}
      containers:
        - name: {{ .name }}
          {{- include "millrace.container" $root | nindent 10 }}
          resources: {{ toJson $root.Values.hooks.resources }}
          command:
            - bash
            - -ec
            - |
              as_client() {
                {{- if eq $security.mode "secure" }}
                millrace ca show --from-secret > /run/millrace/ca.pem
                {{- end }}
                exec millrace "$@" --command-config /etc/millrace/config/client.properties
              }
              {{- .script | nindent 14 }}
          env:
            - { name: TMPDIR, value: /run/millrace }
            - name: PRESENT_REPLICAS
              valueFrom:
                configMapKeyRef: { name: {{ include "millrace.name" $root }}-config, key: replicas, optional: true }
            {{- if eq $security.mode "secure" }}
            {{- include "millrace.secretVariable" (list $root "MILLRACE_CLUSTER_SECRET" "cluster-secret" true) | nindent 12 }}
            {{- include "millrace.secretVariable" (list $root "MILLRACE_CLUSTER_SECOND_SECRET" "second-cluster-secret" true) | nindent 12 }}
            {{- include "millrace.secretVariable" (list $root "CLIENT_PASSWORD" "admin-password" true) | nindent 12 }}
            {{- else if eq $security.mode "certificates" }}
            {{- include "millrace.secretVariable" (list $root "CLIENT_PASSWORD" "node-password" true) | nindent 12 }}
            {{- end }}
          volumeMounts:
            - { name: config, mountPath: /etc/millrace/config, readOnly: true }
            - { name: scratch, mountPath: /run/millrace }
            {{- if eq $security.mode "certificates" }}
            - { name: tls, mountPath: /etc/millrace/tls, readOnly: true }
            {{- end }}
            {{- if .hasUsers }}
            - { name: users, mountPath: /etc/millrace/users, readOnly: true }
            {{- end }}
      volumes:
        - { name: config, configMap: { name: {{ include "millrace.name" $root }}-config, optional: true } }
        - { name: scratch, emptyDir: {} }
        {{- if eq $security.mode "certificates" }}
        - name: tls
          secret: { secretName: {{ quote $security.tls.secretName }}, optional: true, items: [{ key: ca.crt, path: ca.crt }] }
        {{- end }}
        {{- if .hasUsers }}
        - name: users
          projected:
            sources:
              {{- with $security.usersSecret }}
              - secret: { name: {{ quote . }} }
              {{- end }}
              # The last source wins, so that no other Secret can lock the hooks or the nodes out.
              - secret:
                  name: {{ include "millrace.secret" $root | quote }}
                  items:
                    - { key: admin-password, path: admin }
                    {{- if eq $security.mode "certificates" }}
                    - { key: node-password, path: millrace-node }
                    {{- end }}
        {{- end }}
{{- end }}
