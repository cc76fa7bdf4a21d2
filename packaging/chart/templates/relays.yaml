{{- $server := include "kevy.name" . }}
{{- include "kevy.checkRelayNames" . }}
{{- range $key, $relay := .Values.relays }}
{{- $name := printf "%s-%s" $server $key }}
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
          env: {{- include "kevy.relaySettings" (dict "root" $ "relay" $relay) | nindent 12 }}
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
