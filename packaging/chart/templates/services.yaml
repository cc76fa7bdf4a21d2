{{- $name := include "kevy.name" . }}
{{- $grouped := include "kevy.grouped" . }}
{{- if .Values.server.enabled }}
---
apiVersion: v1
kind: Service
metadata: {{- include "kevy.metadata" (dict "root" . "name" $name) | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if ne .Values.service.type "ClusterIP" }}
  type: {{ .Values.service.type }}
  {{- else if not $grouped }}
  clusterIP: None
  {{- end }}
  {{- if .Values.cluster.enabled }}
  selector: {app.kubernetes.io/name: kevy, app.kubernetes.io/instance: {{ quote $name }}}
  {{- else }}
  selector: {app: {{ quote $name }}}
  {{- end }}
  ports:
    {{- if and $grouped (not .Values.cluster.enabled) }}
    - {name: redis, port: 6379, targetPort: primary} # any pod leads to the primary
    - {name: sentinel, port: 26379, targetPort: sentinel}
    {{- else }}
    - {name: redis, port: 6379}
    {{- end }}
{{- end }}
{{- if $grouped }}
{{- range include "kevy.sets" . | fromJsonArray }}
---
apiVersion: v1
kind: Service
metadata: {{- include "kevy.metadata" (dict "root" $ "name" (printf "%s-nodes" .name)) | nindent 2 }}
spec:
  clusterIP: None # gives each pod a name in DNS
  publishNotReadyAddresses: true # a pod is ready only after it has found the others
  selector: {app: {{ .name | quote }}}
  ports:
    - {name: redis, port: 6379}
{{- end }}
{{- end }}
