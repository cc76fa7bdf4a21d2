{{- /* The environment of a relay. Takes the root and the relay. */}}
{{- define "kevy.relaySettings" -}}
{{- $relay := .relay }}
{{- $user := $relay.user | default "default" }}
{{- $from := printf "%s://%s:6379" (ternary "rediss" "redis" .root.Values.tls.enabled) (include "kevy.name" .root) }}
{{- $env := dict "KEVY_RELAY_FROM" $from "KEVY_RELAY_TO" $relay.to }}
{{- $env = merge $env (dict "KEVY_RELAY_METRICS_ADDR" ":9122" "KEVY_RELAY_LOGFORMAT" "json") }}
{{- if ne $user "default" }}{{ $_ := set $env "KEVY_RELAY_LOGIN_USER" $user }}{{ end }}
{{- with $relay.name }}{{ $_ := set $env "KEVY_RELAY_NAME" . }}{{ end }}
{{- with $relay.prefixes }}{{ $_ := set $env "KEVY_RELAY_PREFIX" (join "\n" .) }}{{ end }}
{{- if and $relay.storage (hasPrefix "http" $relay.to) }}{{ $_ := set $env "KEVY_RELAY_STATE_DIR" "/data" }}{{ end }}
{{- $env = mergeOverwrite $env ($relay.env | default dict) }}
{{- include "kevy.env" (dict "own" (include "kevy.relayLogins" .) "env" $env) | trim }}
{{- end }}

{{- /* The variables with which a relay logs in. Takes the root and the relay. */}}
{{- define "kevy.relayLogins" -}}
{{- $user := .relay.user | default "default" }}
{{- include "kevy.password" (dict "root" .root "variable" "KEVY_RELAY_FROM_PASSWORD" "user" $user) }}
{{- with .relay.existingSecret }}
- name: KEVY_RELAY_TO_PASSWORD
  valueFrom:
    secretKeyRef: {name: {{ quote . }}, key: password}
{{- end }}
{{- if .root.Values.tls.enabled }}
{{ include "kevy.tlsFiles" .root }}
{{- end }}
{{- end }}

{{- /* Refuses two relays that would share one position, and take over from each other in turns. */}}
{{- define "kevy.checkRelayNames" -}}
{{- $owners := dict }}
{{- range $key, $relay := .Values.relays }}
  {{- $name := or ($relay.env).KEVY_RELAY_NAME $relay.name "kevy" }}

  {{- /* Kafka and NATS have one position for each name, whatever the topic and the login are. A file
  and a webhook have theirs on the relay's own volume. */}}
  {{- $sink := regexReplaceAll "^(kafka|nats)[^/]*//([^/?]*@)?([^/?]*).*" $relay.to "${1}://${3}" }}
  {{- if not (regexMatch "^(http|file:|-$)" $sink) }}
    {{- $position := print $name " " $sink }}
    {{- with get $owners $position }}
      {{- fail (printf "relays.%s and relays.%s have the name %s in one sink: give the newer one another name" . $key $name) }}
    {{- end }}
    {{- $_ := set $owners $position $key }}
  {{- end }}
{{- end }}
{{- end }}
