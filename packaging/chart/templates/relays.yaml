{{- $server := include "kevy.name" . }}
{{- range $key, $relay := .Values.relays }}
{{- $name := printf "%s-%s" $server $key }}
{{- $user := $relay.user | default "default" }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "kevy.metadata" (dict "root" $ "name" $name) | nindent 2 }}
spec:
  # Two pods with one relay name would take over from each other in turns.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {app: {{ quote $name }}}
  template:
    metadata: {{- include "kevy.podMetadata" (dict "root" $ "app" $name "component" "kevy-relay") | nindent 6 }}
    spec: {{- include "kevy.pod" $ | nindent 6 }}
      containers:
        - name: relay
          {{- include "kevy.container" $ | nindent 10 }}
          args: [feed, relay]
          env:
            {{- include "kevy.password" (dict "root" $ "variable" "KEVY_RELAY_FROM_PASSWORD" "user" $user) | nindent 12 }}
            {{- with $relay.existingSecret }}
            - name: KEVY_RELAY_TO_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ quote . }}, key: password}
            {{- end }}
            {{- if $.Values.tls.enabled }}
            {{- include "kevy.tlsFiles" $ | nindent 12 }}
            {{- end }}
            {{- $from := printf "%s://%s:6379" (ternary "rediss" "redis" $.Values.tls.enabled) $server }}
            {{- $env := dict "KEVY_RELAY_FROM" $from "KEVY_RELAY_TO" $relay.to }}
            {{- $env = merge $env (dict "KEVY_RELAY_METRICS_ADDR" ":9122" "KEVY_RELAY_LOGFORMAT" "json") }}
            {{- if ne $user "default" }}{{ $_ := set $env "KEVY_RELAY_LOGIN_USER" $user }}{{ end }}
            {{- with $relay.prefixes }}{{ $_ := set $env "KEVY_RELAY_PREFIX" (join "\n" .) }}{{ end }}
            {{- if and $relay.storage (hasPrefix "http" $relay.to) }}{{ $_ := set $env "KEVY_RELAY_STATE_DIR" "/data" }}{{ end }}
            {{- range $variable, $value := mergeOverwrite $env ($relay.env | default dict) }}
            - {name: {{ $variable }}, value: {{ include "kevy.text" $value }}}
            {{- end }}
          ports:
            - {name: metrics, containerPort: 9122}
          {{- with $relay.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- else }}
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 512Mi}
          {{- end }}
          readinessProbe: # no liveness probe: a restart does not help while the sink is down
            httpGet: {path: /healthz, port: metrics}
          {{- if or $relay.storage $.Values.tls.enabled }}
          volumeMounts:
            {{- if $relay.storage }}
            - {name: data, mountPath: /data}
            {{- end }}
            {{- if $.Values.tls.enabled }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
      volumes:
        {{- if $relay.storage }}
        - name: data
          persistentVolumeClaim: {claimName: {{ quote $name }}}
        {{- end }}
        {{- if $.Values.tls.enabled }}
        {{- include "kevy.tlsVolume" $ | nindent 8 }}
        {{- end }}
          {{- end }}
{{- if $relay.storage }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {{- include "kevy.metadata" (dict "root" $ "name" $name) | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep} # the volume has the relay's position
spec:
  accessModes: [ReadWriteOnce]
  {{- with $.Values.dataStorage.className }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: {storage: {{ $relay.storage | quote }}}
{{- else if or (hasPrefix "http" $relay.to) (hasPrefix "file:" $relay.to) }}
{{- fail (printf "relays.%s keeps its position on a disk: set its storage, such as 1Gi" $key) }}
{{- end }}
{{- end }}
