{{- /* The environment of a server. Takes the root and one of "kevy.sets". */}}
{{- define "kevy.settings" -}}
{{- $v := .root.Values }}
{{- $maxmemory := or $v.env.KEVY_MAXMEMORY $v.maxmemory "auto" }}
{{- if eq (toString $maxmemory) "auto" }}{{ $maxmemory = include "kevy.maxmemory" . }}{{ end }}
{{- $defaults := dict "KEVY_ARCHIVE_URL" $v.archive.url "KEVY_MAXMEMORY" $maxmemory }}
{{- $defaults = merge $defaults (dict "KEVY_LOGFORMAT" "json" "KEVY_SHUTDOWN_TIMEOUT" "50") }}
{{- with $v.archive.lockTime }}{{ $_ := set $defaults "KEVY_ARCHIVE_LOCK_TIME" . }}{{ end }}
{{- if $v.archive.existingKeySecret }}{{ $_ := set $defaults "KEVY_ARCHIVE_KEY_FILE" "/archive-key/key" }}{{ end }}
{{- if $v.archive.restoreOnStart }}{{ $_ := set $defaults "KEVY_ARCHIVE_RESTORE_ON_START" "yes" }}{{ end }}
{{- include "kevy.env" (dict "own" (include "kevy.ownSettings" .) "env" (mergeOverwrite $defaults $v.env)) | trim }}
{{- end }}

{{- /* The maxmemory of a server if the values name no size. Takes what "kevy.settings" takes. */}}
{{- define "kevy.maxmemory" -}}
{{- $mib := include "kevy.memoryLimit" .root.Values | int }}
{{- if lt $mib 128 }}
  {{- fail (printf "resources: the memory %dMi is too small; give a server at least 128Mi, or set maxmemory" $mib) }}
{{- end }}
{{- /* With 2.25 × maxmemory + 75 MB in the container, no write waits for memory. */}}
{{- $size := printf "%dmb" (div (mul (sub $mib 75) 4) 9) }}
{{- /* Only the values of earlier charts are empty. One of them gave 70%; the other had a limit of 6375Mi. */}}
{{- if and (not .root.Values.maxmemory) (ne $mib 6375) }}
  {{- $size = printf "%dmb" (max (trimSuffix "mb" $size) (div (mul (sub $mib 96) 7) 10)) }}
{{- end }}
{{- /* A server with more data than its new maxmemory evicts keys. So only a lower limit lowers it. */}}
{{- $running := lookup "apps/v1" "StatefulSet" .root.Release.Namespace .set.name }}
{{- range $container := ((($running.spec).template).spec).containers }}
  {{- range .env }}
    {{- if and (eq $container.name "kevy") (eq .name "KEVY_MAXMEMORY") .value }}
      {{- $before := include "kevy.memoryLimit" $container | int }}
      {{- $isMore := gt (include "kevy.bytes" .value | int64) (include "kevy.bytes" $size | int64) }}
      {{- if or (eq $mib $before) (and (gt $mib $before) $isMore) }}{{ $size = .value }}{{ end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $size }}
{{- end }}

{{- /* The memory limit in MiB. Takes the values or a container. A server may use far more than its request. */}}
{{- define "kevy.memoryLimit" -}}
{{- divf (include "kevy.quantity" (or ((.resources).limits).memory "6375Mi")) 0x1p20 | int }}
{{- end }}

{{- /* The servers' resources. Helm keeps the default request beside a lower limit, and Kubernetes refuses such a pod. */}}
{{- define "kevy.resources" -}}
{{- $resources := deepCopy (.Values.resources | default dict) }}
{{- range $name, $limit := pick ($resources.limits | default dict) "cpu" "memory" }}
  {{- $request := get ($resources.requests | default dict) $name }}
  {{- if and $limit $request (gt (include "kevy.quantity" $request | float64) (include "kevy.quantity" $limit | float64)) }}
    {{- $_ := set $resources.requests $name $limit }}
  {{- end }}
{{- end }}
{{- toYaml $resources }}
{{- end }}

{{- /* The number that a quantity such as 4Gi or 500m stands for. */}}
{{- define "kevy.quantity" -}}
{{- $size := toString . }}
{{- $units := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 }}
{{- $unit := regexFind "[A-Za-z]*$" $size }}
{{- if not (hasKey $units $unit) }}
  {{- fail (printf "resources: %s has an unknown unit; write it like 512Mi, 4Gi or 500m" $size) }}
{{- end }}
{{- mulf (trimSuffix $unit $size) (get $units $unit) }}
{{- end }}

{{- /* The bytes of a size as kevy reads it, such as 2800mb. A maxmemory of 0 is more than any other. */}}
{{- define "kevy.bytes" -}}
{{- $unit := regexFind "[a-z]*$" (lower .) | replace "i" "" }}
{{- $units := dict "k" 1e3 "m" 1e6 "g" 1e9 "t" 1e12 "kb" 0x1p10 "mb" 0x1p20 "gb" 0x1p30 "tb" 0x1p40 }}
{{- or (mulf (regexFind "^[0-9.]+" .) (or (get $units $unit) 1)) 0x1p60 | int64 }}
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
