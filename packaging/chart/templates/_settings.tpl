{{- /* The environment of a server. Takes the root and one of "kevy.sets". */}}
{{- define "kevy.settings" -}}
{{- $v := .root.Values }}
{{- $maxmemory := or $v.env.KEVY_MAXMEMORY $v.maxmemory (include "kevy.maxmemory" .root) }}
{{- $defaults := dict "KEVY_ARCHIVE_URL" $v.archive.url "KEVY_MAXMEMORY" $maxmemory }}
{{- $defaults = merge $defaults (dict "KEVY_LOGFORMAT" "json" "KEVY_SHUTDOWN_TIMEOUT" "50") }}
{{- with $v.archive.lockTime }}{{ $_ := set $defaults "KEVY_ARCHIVE_LOCK_TIME" . }}{{ end }}
{{- if $v.archive.restoreOnStart }}{{ $_ := set $defaults "KEVY_ARCHIVE_RESTORE_ON_START" "yes" }}{{ end }}
{{- include "kevy.env" (dict "own" (include "kevy.ownSettings" .) "env" (mergeOverwrite $defaults $v.env)) | trim }}
{{- end }}

{{- /* The maxmemory that fits a server's container, by the manual's rule: 2.25 × maxmemory + 75 MB. */}}
{{- define "kevy.maxmemory" -}}
{{- /* A server may use far more than its request, so only the limit counts. */}}
{{- $size := or ((.Values.resources).limits).memory "6375Mi" | toString }}
{{- $units := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 }}
{{- $unit := regexFind "[A-Za-z]*$" $size }}
{{- if not (hasKey $units $unit) }}
  {{- fail (printf "resources: the memory %s has an unknown unit; write it like 512Mi or 4Gi" $size) }}
{{- end }}
{{- $mib := divf (mulf (trimSuffix $unit $size) (get $units $unit)) 0x1p20 | int }}
{{- if lt $mib 128 }}
  {{- fail (printf "resources: the memory %s is too small; give a server at least 128Mi, or set maxmemory" $size) }}
{{- end }}
{{- div (mul (sub $mib 75) 4) 9 }}mb
{{- end }}

{{- /* The variables that follow from the form of the release. Takes what "kevy.settings" takes. */}}
{{- define "kevy.ownSettings" -}}
{{- $root := .root }}
{{- $v := $root.Values }}
{{- include "kevy.password" (dict "root" $root "variable" "KEVY_REQUIREPASS" "user" "default") }}

{{- /* The password ends its line, because a Secret that is made from a file ends with a newline. */}}
{{- $users := list }}
{{- range $user, $rules := omit $v.auth.aclUsers "default" }}
  {{- $variable := printf "PASSWORD_%d" (len $users) }}
  {{- $users = append $users (printf "%s on %s >$(%s)" $user (replace "$" "$$" $rules.permissions) $variable) }}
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
{{- end }}
