{{- define "kevy.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{- /* "yes" if the servers are nodes of replica groups. */}}
{{- define "kevy.grouped" -}}
{{ if or .Values.replica.enabled .Values.cluster.enabled }}yes{{ end }}
{{- end }}

{{- /* The StatefulSets, as a JSON list. Each has its name, and in a cluster its group. */}}
{{- define "kevy.sets" -}}
{{- $name := include "kevy.name" . }}
{{- $sets := list }}
{{- if and .Values.server.enabled .Values.cluster.enabled }}
  {{- range .Values.cluster.groups }}
    {{- $sets = append $sets (dict "name" (printf "%s-%s" $name .) "group" .) }}
  {{- end }}
{{- else if .Values.server.enabled }}
  {{- $sets = list (dict "name" $name) }}
{{- end }}
{{- range $sets }}
  {{- if gt (len .name) 52 }}
    {{- fail (printf "the name %s has more than 52 characters: set a shorter fullnameOverride" .name) }}
  {{- end }}
{{- end }}
{{- toJson $sets }}
{{- end }}

{{- /* The metadata of an object. Takes the root, a name, and optionally further labels. */}}
{{- define "kevy.metadata" -}}
name: {{ .name | quote }}
{{- with merge dict (.labels | default dict) .root.Values.commonLabels }}
labels: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- /* A text as the value of a variable. Kubernetes would take $(NAME) for a reference. */}}
{{- define "kevy.text" -}}
{{ replace "$" "$$" . | quote }}
{{- end }}

{{- /* The variables of a container. Takes the chart's own ones as a list in YAML, and a map that
adds to them and replaces them. Kubernetes can't update a list that has one name twice. */}}
{{- define "kevy.env" -}}
{{- range $entry := print "\n" (trim .own) | splitList "\n- " | rest }}
  {{- $name := (print "- " $entry | fromYamlArray | first).name }}
  {{- if not (hasKey $.env $name) }}
- {{ $entry }}
  {{- else if not (hasPrefix "KEVY_" $name) }}
    {{- fail (printf "env.%s: the chart needs this variable for itself; use another name" $name) }}
  {{- end }}
{{- end }}
{{- range $name, $value := .env }}
- {name: {{ $name }}, value: {{ include "kevy.text" $value }}}
{{- end }}
{{- end }}

{{- /* A variable with a user's password. Takes the root, the variable and the user. */}}
{{- define "kevy.password" -}}
{{- $auth := .root.Values.auth }}
{{- if not (hasKey $auth.aclUsers .user) }}
  {{- fail (printf "auth.aclUsers has no user %s" .user) }}
{{- end -}}
- name: {{ .variable }}
  valueFrom:
    secretKeyRef:
      name: {{ $auth.usersExistingSecret | default (printf "%s-auth" (include "kevy.name" .root)) | quote }}
      key: {{ (get $auth.aclUsers .user).passwordKey | default .user | quote }}
{{- end }}

{{- /* The variables that name the files of TLS. Servers and tools read the same ones. */}}
{{- define "kevy.tlsFiles" -}}
- {name: KEVY_TLS_CERT_FILE, value: {{ printf "/tls/%s" .Values.tls.serverPublicKey | quote }}}
- {name: KEVY_TLS_KEY_FILE, value: {{ printf "/tls/%s" .Values.tls.serverKey | quote }}}
- {name: KEVY_TLS_CA_CERT_FILE, value: {{ printf "/tls/%s" .Values.tls.caPublicKey | quote }}}
{{- end }}

{{- define "kevy.tlsVolume" -}}
- name: tls
  secret:
    secretName: {{ required "tls.enabled needs tls.existingSecret" .Values.tls.existingSecret | quote }}
    defaultMode: 0440
{{- end }}

{{- /* The metadata of a pod. Takes the root, the pod's label app, and its component. */}}
{{- define "kevy.podMetadata" -}}
{{- $own := dict "app" .app "app.kubernetes.io/instance" (include "kevy.name" .root) }}
{{- $_ := set $own "app.kubernetes.io/name" .component -}}
labels: {{- merge $own .root.Values.podLabels .root.Values.commonLabels | toYaml | nindent 2 }}
{{- with .root.Values.podAnnotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- /* What the pods of servers and relays have in common. */}}
{{- define "kevy.pod" -}}
enableServiceLinks: false # kevy would take variables such as KEVY_PORT for settings
automountServiceAccountToken: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.serviceAccount.name }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- with .Values.imagePullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key := list "priorityClassName" "nodeSelector" "tolerations" }}
{{- with get $.Values $key }}
{{ $key }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{- /* What their containers have in common. */}}
{{- define "kevy.container" -}}
{{- $image := .Values.image }}
{{- $repository := list $image.registry $image.repository | compact | join "/" -}}
image: {{ printf "%s:%s" $repository ($image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ $image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {{- toYaml .Values.securityContext | nindent 2 }}
{{- end }}
