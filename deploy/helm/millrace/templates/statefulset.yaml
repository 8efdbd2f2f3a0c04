{{- $name := include "millrace.name" . -}}
{{- $mode := .Values.security.mode -}}
{{- $external := .Values.external -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "millrace.metadata" (list . "") | nindent 2 }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ $name }}-pods
  # No pod is ready before most seeds run. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  selector:
    matchLabels:
      {{- include "millrace.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{ merge (include "millrace.selector" . | fromYaml) .Values.podLabels | toJson }}
      annotations: {{ merge (dict "checksum/config" (include "millrace.serverProperties" . | sha256sum)) .Values.podAnnotations | toJson }}
    spec:
      serviceAccountName: {{ $name }}
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      {{- include "millrace.pod" . | nindent 6 }}
      {{- if .Values.affinity }}
      affinity: {{ toJson .Values.affinity }}
      {{- else }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "millrace.selector" . | nindent 20 }}
      {{- end }}
      {{- if .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{ toJson .Values.topologySpreadConstraints }}
      {{- else if .Values.rack.nodeLabel }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: {{ quote .Values.rack.nodeLabel }}
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              {{- include "millrace.selector" . | nindent 14 }}
      {{- end }}
      {{- if .Values.rack.nodeLabel }}
      initContainers:
        - name: rack
          {{- include "millrace.container" . | nindent 10 }}
          resources: {{ toJson .Values.hooks.resources }}
          command:
            - node
            - --input-type=module
            - --eval
            - |
              {{- .Files.Get "files/rack.mjs" | trim | nindent 14 }}
          env:
            - { name: NODE_EXTRA_CA_CERTS, value: /run/kubernetes/ca.crt }
            - { name: RACK_LABEL, value: {{ quote .Values.rack.nodeLabel }} }
            - { name: OWN_NODE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
          volumeMounts:
            - { name: scratch, mountPath: /run/millrace }
            - { name: kubernetes, mountPath: /run/kubernetes, readOnly: true }
      {{- end }}
      containers:
        - name: millrace
          {{- include "millrace.container" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          command:
            - bash
            - -ec
            - |
              ordinal=${POD_NAME##*-}
              {{- if .Values.rack.nodeLabel }}
              KAFKA_BROKER_RACK=$(cat /run/millrace/rack)
              export KAFKA_BROKER_RACK
              {{- end }}
              {{- if $external.type }}
              {{- if $external.host }}
              host="{{ $external.host | replace "{ordinal}" "${ordinal}" }}"
              {{- else }}
              case $HOST_IP in *:*) host="[$HOST_IP]" ;; *) host=$HOST_IP ;; esac
              {{- end }}
              {{- if eq $external.type "NodePort" }}
              export EXTERNAL_ADDRESS="$host:$(({{ int $external.firstNodePort }} + ordinal))"
              {{- else }}
              export EXTERNAL_ADDRESS="$host:{{ int .Values.ports.external }}"
              {{- end }}
              {{- end }}
              {{- if eq $mode "secure" }}
              # client.properties names this file, so that commands in the pod can use it.
              ln -sf /var/lib/kafka/data/millrace-ca.pem /run/millrace/ca.pem
              {{- end }}
              # Kubernetes restarts a pod that was drained until the StatefulSet shrinks. It must not join again meanwhile.
              if [ "$ordinal" -lt "${WANTED_REPLICAS:-0}" ]; then
                millrace reuse --config /etc/millrace/config/server.properties
              fi
              {{- /* The chart cannot always look up the former mode, so the volume keeps it. With `secure`, the node checks. */}}
              {{- $mark := "/var/lib/kafka/data/millrace-needs-logins" }}
              {{- if eq $mode "certificates" }}
              # A node must also start with a full volume.
              touch {{ $mark }} || true
              {{- else if eq $mode "none" }}
              if [ -e {{ $mark }} ]; then
                echo "error: this volume had logins; set security.mode=certificates again, or remove {{ $mark }} to open it to everybody" >&2
                exit 1
              fi
              {{- end }}
              exec millrace --config /etc/millrace/config/server.properties
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: HOST_IP, valueFrom: { fieldRef: { fieldPath: status.hostIP } } }
            - { name: POD_HOST, value: "$(POD_NAME).{{ include "millrace.domain" . }}" }
            - { name: BIND_ADDRESS, value: {{ quote .Values.bindAddress }} }
            - { name: MILLRACE_HTTP_LISTENER, value: "$(BIND_ADDRESS):{{ int .Values.ports.http }}" }
            - { name: TMPDIR, value: /run/millrace }
            - name: WANTED_REPLICAS
              valueFrom:
                configMapKeyRef: { name: {{ $name }}-wanted, key: replicas, optional: true }
            {{- include "millrace.secretVariable" (list . "MILLRACE_CLUSTER_SECRET" "cluster-secret" false) | nindent 12 }}
            {{- if eq $mode "secure" }}
            {{- include "millrace.secretVariable" (list . "MILLRACE_CLUSTER_SECOND_SECRET" "second-cluster-secret" true) | nindent 12 }}
            {{- include "millrace.secretVariable" (list . "MILLRACE_ADMIN_PASSWORD" "admin-password" false) | nindent 12 }}
            {{- include "millrace.secretVariable" (list . "CLIENT_PASSWORD" "admin-password" false) | nindent 12 }}
            {{- else if eq $mode "certificates" }}
            {{- include "millrace.secretVariable" (list . "NODE_PASSWORD" "node-password" false) | nindent 12 }}
            {{- include "millrace.secretVariable" (list . "CLIENT_PASSWORD" "node-password" false) | nindent 12 }}
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - { name: tcp-client, containerPort: {{ int .Values.ports.client }} }
            - { name: tcp-controller, containerPort: {{ int .Values.ports.controller }} }
            - { name: http, containerPort: {{ int .Values.ports.http }} }
            {{- if $external.type }}
            - { name: tcp-external, containerPort: {{ int .Values.ports.external }} }
            {{- end }}
          # Not /startupz: a probe has a limit, and the recovery of logs has none.
          startupProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          lifecycle:
            # A pod that serves waits until the others can do without it. SIGTERM then hands its partitions over.
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - |
                    url="http://$POD_HOST:{{ int .Values.ports.http }}"
                    millrace health check --url "$url" --ready || exit 0
                    exec millrace health check --url "$url" --roll --wait {{ sub (int .Values.terminationGracePeriodSeconds) 60 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/kafka/data }
            - { name: config, mountPath: /etc/millrace/config, readOnly: true }
            - { name: scratch, mountPath: /run/millrace }
            {{- if eq $mode "certificates" }}
            - { name: tls, mountPath: /etc/millrace/tls, readOnly: true }
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - { name: config, configMap: { name: {{ $name }}-config } }
        - { name: scratch, emptyDir: {} }
        {{- if eq $mode "certificates" }}
        - { name: tls, secret: { secretName: {{ quote .Values.security.tls.secretName }}, defaultMode: 0440 } }
        {{- end }}
        {{- if .Values.rack.nodeLabel }}
        - name: kubernetes
          projected:
            sources:
              - serviceAccountToken: { path: token, expirationSeconds: 600 }
              - configMap: { name: kube-root-ca.crt }
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ quote .Values.persistence.size }} }
