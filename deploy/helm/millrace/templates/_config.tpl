{{/* The start file. It must not depend on `replicas`, or scaling would restart all pods. */}}
{{- define "millrace.serverProperties" -}}
{{- $security := .Values.security -}}
{{- $name := include "millrace.name" . -}}
{{- $service := printf "%s.%s.svc" $name .Release.Namespace -}}
{{- $ports := dict "INTERNAL" .Values.ports.client "CONTROLLER" .Values.ports.controller -}}
{{- if .Values.external.type }}{{ $_ := set $ports "EXTERNAL" .Values.ports.external }}{{ end -}}
{{- $listeners := list -}}
{{- $advertised := list -}}
{{- $protocols := list -}}
{{- range $listener, $port := $ports -}}
  {{- $address := ternary "${env:EXTERNAL_ADDRESS}" (printf "${env:POD_HOST}:%d" (int $port)) (eq $listener "EXTERNAL") -}}
  {{- $listeners = append $listeners (printf "%s://${env:BIND_ADDRESS}:%d" $listener (int $port)) -}}
  {{- $advertised = append $advertised (printf "%s://%s" $listener $address) -}}
  {{- $protocols = append $protocols (printf "%s:%s" $listener (ternary "PLAINTEXT" "SASL_SSL" (eq $security.mode "none"))) -}}
{{- end -}}
{{- $own := dict
  "millrace.seeds" (include "millrace.seeds" (list . .Values.ports.controller))
  "listeners" $listeners
  "advertised.listeners" $advertised
  "controller.listener.names" "CONTROLLER"
  "inter.broker.listener.name" "INTERNAL"
  "log.dirs" "/var/lib/kafka/data" -}}
{{- $defaults := dict "millrace.join.keep.trying" true -}}
{{- if .Values.metrics.publicNames }}{{ $_ := set $own "millrace.http.public.names.enable" true }}{{ end -}}
{{- $superUsers := list -}}
{{- range $security.superUsers }}{{ $superUsers = append $superUsers (printf "User:%s" .) }}{{ end -}}
{{- if eq $security.mode "secure" -}}
  {{- $_ := set $own "millrace.secure" true -}}
  {{- $_ := set $defaults "millrace.certificate.hosts" (list $name (printf "%s.%s" $name .Release.Namespace) $service (printf "%s.%s" $service .Values.clusterDomain)) -}}
{{- else -}}
  {{- $_ := set $own "listener.security.protocol.map" $protocols -}}
{{- end -}}
{{- if eq $security.mode "certificates" -}}
  {{- $superUsers = concat (list "User:admin" "User:millrace-node") $superUsers -}}
  {{- $_ := merge $own (dict
    "ssl.keystore.type" "PEM"
    "ssl.truststore.type" "PEM"
    "ssl.truststore.location" "/etc/millrace/tls/ca.crt"
    "sasl.mechanism.controller.protocol" "SCRAM-SHA-512"
    "sasl.mechanism.inter.broker.protocol" "SCRAM-SHA-512"
    "authorizer.class.name" "org.apache.kafka.metadata.authorizer.StandardAuthorizer") -}}
  {{- $_ := set $defaults "sasl.enabled.mechanisms" "SCRAM-SHA-512,SCRAM-SHA-256" -}}
  {{- range list "internal" "controller" -}}
    {{- $_ := set $own (printf "listener.name.%s.scram-sha-512.sasl.jaas.config" .) (include "millrace.login" (list "millrace-node" "NODE_PASSWORD")) -}}
  {{- end -}}
  {{- if $security.tls.combinedKey -}}
    {{- $_ := set $own "ssl.keystore.location" (printf "/etc/millrace/tls/%s" $security.tls.combinedKey) -}}
  {{- else -}}
    {{- $_ := merge $own (dict
      "config.providers" "directory"
      "config.providers.directory.class" "org.apache.kafka.common.config.provider.DirectoryConfigProvider"
      "ssl.keystore.key" "${directory:/etc/millrace/tls:tls.key}"
      "ssl.keystore.certificate.chain" "${directory:/etc/millrace/tls:tls.crt}") -}}
  {{- end -}}
{{- end -}}
{{- if $superUsers }}{{ $_ := set $own "super.users" (join ";" $superUsers) }}{{ end -}}
{{- $reserved := list "node.id" "broker.id" "process.roles" "millrace.secure" "millrace.cluster.secret" "millrace.http.listener" "millrace.http.tls.enable" -}}
{{- $reserved = concat $reserved (list "controller.quorum.voters" "controller.quorum.bootstrap.servers") -}}
{{- if .Values.rack.nodeLabel }}{{ $reserved = append $reserved "broker.rack" }}{{ end -}}
{{- range $key, $value := .Values.config -}}
  {{- if or (hasKey $own $key) (has $key $reserved) -}}
    {{- fail (printf "config has %s, which the chart decides; remove it, and see values.yaml for what sets it" $key) -}}
  {{- end -}}
  {{- $_ := set $defaults $key $value -}}
{{- end -}}
{{- include "millrace.properties" $own }}
{{- include "millrace.properties" $defaults }}
{{- end }}

{{/* How the hooks connect. */}}
{{- define "millrace.clientProperties" -}}
{{- $mode := .Values.security.mode -}}
bootstrap.servers={{ include "millrace.seeds" (list . .Values.ports.client) }}
{{- if ne $mode "none" }}
security.protocol=SASL_SSL
ssl.truststore.type=PEM
ssl.truststore.location={{ ternary "/run/millrace/ca.pem" "/etc/millrace/tls/ca.crt" (eq $mode "secure") }}
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config={{ include "millrace.login" (list (ternary "admin" "millrace-node" (eq $mode "secure")) "CLIENT_PASSWORD") }}
{{- end }}
{{- end }}

{{/* Takes a user, and the variable with its password. */}}
{{- define "millrace.login" -}}
org.apache.kafka.common.security.scram.ScramLoginModule required username="{{ first . }}" password="${env:{{ last . }}}";
{{- end }}

{{/* Writes a dictionary as properties. Numbers go through JSON, because a template prints 1000000 as 1e+06. */}}
{{- define "millrace.properties" -}}
{{- range $key, $value := . -}}
{{- $text := kindIs "string" $value | ternary $value (kindIs "slice" $value | ternary (join "," $value) (toJson $value)) -}}
{{ $key }}={{ $text | replace "\\" "\\\\" | replace "\n" "\\n" | replace "\r" "\\r" }}
{{ end -}}
{{- end }}
