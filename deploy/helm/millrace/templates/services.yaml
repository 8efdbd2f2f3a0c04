{{- $name := include "millrace.name" . -}}
{{- $external := .Values.external -}}
# The first address of clients. It leads to pods that are ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "millrace.metadata" (list . "") | nindent 2 }}
spec:
  selector:
    {{- include "millrace.selector" . | nindent 4 }}
  ports:
    - { name: tcp-client, port: {{ int .Values.ports.client }}, targetPort: tcp-client }
---
# Gives each pod its name. The seeds need theirs to become ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "millrace.metadata" (list . "-pods") | nindent 2 }}
    app.kubernetes.io/component: node
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "millrace.selector" . | nindent 4 }}
  ports:
    - { name: tcp-client, port: {{ int .Values.ports.client }}, targetPort: tcp-client }
    - { name: tcp-controller, port: {{ int .Values.ports.controller }}, targetPort: tcp-controller }
    - { name: http, port: {{ int .Values.ports.http }}, targetPort: http }
{{- range $ordinal := until (ternary (int .Values.replicas) 0 (ne $external.type "")) }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "millrace.metadata" (list $ (printf "-%d" $ordinal)) | nindent 2 }}
  annotations: {{ toJson $external.annotations | replace "{ordinal}" (toString $ordinal) }}
spec:
  type: {{ $external.type }}
  # A pod can lead partitions before its probe says that it is ready.
  publishNotReadyAddresses: true
  {{- if eq $external.type "LoadBalancer" }}
  loadBalancerSourceRanges: {{ toJson $external.loadBalancerSourceRanges }}
  {{- end }}
  selector:
    {{- include "millrace.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $ordinal }}
  ports:
    - name: tcp-external
      port: {{ int $.Values.ports.external }}
      targetPort: tcp-external
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.firstNodePort $ordinal }}
      {{- end }}
{{- end }}
