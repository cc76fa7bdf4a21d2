{{- /* The environment of a server. Takes the root and one of "kevy.sets". */}}
{{- define "kevy.settings" -}}
{{- $root := .root }}
{{- $v := $root.Values }}
{{- include "kevy.password" (dict "root" $root "variable" "KEVY_REQUIREPASS" "user" "default") }}

{{- $users := list }}
{{- range $user, $rules := omit $v.auth.aclUsers "default" }}
  {{- $variable := printf "PASSWORD_%d" (len $users) }}
  {{- $users = append $users (printf "%s on >$(%s) %s" $user $variable (replace "$" "$$" $rules.permissions)) }}
{{ include "kevy.password" (dict "root" $root "variable" $variable "user" $user) }}
{{- end }}
{{- with $users }}
- {name: KEVY_USER, value: {{ join "\n" . | quote }}}
{{- end }}

{{- if include "kevy.grouped" $root }}
{{- $first := (include "kevy.sets" $root | fromJsonArray | first).name }}
{{- $founders := list }}
{{- range until 3 }}
  {{- $founders = append $founders (printf "%s-%d.%s-nodes.$(NAMESPACE).svc" $first . $first) }}
{{- end }}
- name: POD
  valueFrom:
    fieldRef: {fieldPath: metadata.name}
- name: NAMESPACE
  valueFrom:
    fieldRef: {fieldPath: metadata.namespace}
- name: KEVY_CLUSTER_NODES
  value: {{ join "," $founders }}
- {name: KEVY_CLUSTER_ANNOUNCE_HOSTNAME, value: "$(POD).{{ .set.name }}-nodes.$(NAMESPACE).svc"}
- {name: KEVY_CLUSTER_SHARE_USERS, value: "yes"} # from then on, ACL SETUSER changes passwords
{{- end }}

{{- with .set.group }}
- {name: KEVY_CLUSTER_ENABLED, value: "yes"}
- {name: KEVY_CLUSTER_GROUP, value: {{ quote . }}}
{{- end }}

{{- if $v.tls.enabled }}
- {name: KEVY_PORT, value: "0"}
- {name: KEVY_TLS_PORT, value: "6379"}
- {name: KEVY_TLS_REPLICATION, value: "yes"}
- {name: KEVY_TLS_AUTH_CLIENTS, value: {{ ternary "yes" "no" $v.tls.requireClientCertificate | quote }}}
{{ include "kevy.tlsFiles" $root }}
{{- end }}

{{- if $v.metrics.enabled }}
- {name: KEVY_METRICS_PORT, value: "9121"}
{{- end }}

{{- $defaults := dict "KEVY_ARCHIVE_URL" $v.archive.url "KEVY_MAXMEMORY" $v.maxmemory }}
{{- $defaults = merge $defaults (dict "KEVY_LOGFORMAT" "json" "KEVY_SHUTDOWN_TIMEOUT" "50") }}
{{- with $v.archive.lockTime }}{{ $_ := set $defaults "KEVY_ARCHIVE_LOCK_TIME" . }}{{ end }}
{{- if $v.archive.restoreOnStart }}{{ $_ := set $defaults "KEVY_ARCHIVE_RESTORE_ON_START" "yes" }}{{ end }}
{{- range $name, $value := mergeOverwrite $defaults $v.env }}
- {name: {{ $name }}, value: {{ include "kevy.text" $value }}}
{{- end }}
{{- end }}
