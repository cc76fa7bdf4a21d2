{{- $grouped := include "kevy.grouped" . }}
{{- $claim := .Values.dataStorage.persistentVolumeClaimName }}
{{- if and $claim $grouped }}
  {{- fail "dataStorage.persistentVolumeClaimName is for a single server: a node takes an existing claim that is called data-POD" }}
{{- end }}
{{- range $set := include "kevy.sets" . | fromJsonArray }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "kevy.metadata" (dict "root" $ "name" $set.name) | nindent 2 }}
spec:
  {{- if $grouped }}
  serviceName: {{ $set.name }}-nodes
  replicas: {{ add1 $.Values.replica.replicas }}
  podManagementPolicy: Parallel # the first pod can't become ready alone
  minReadySeconds: 10
  {{- else }}
  serviceName: {{ $set.name | quote }}
  replicas: 1 # several pods would be separate servers
  {{- end }}
  selector:
    matchLabels: {app: {{ $set.name | quote }}}
  template:
    metadata: {{- include "kevy.podMetadata" (dict "root" $ "app" $set.name "component" "kevy") | nindent 6 }}
    spec: {{- include "kevy.pod" $ | nindent 6 }}
      terminationGracePeriodSeconds: 65 # longer than preStop and KEVY_SHUTDOWN_TIMEOUT together
      {{- with $.Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if $.Values.affinity }}
      affinity: {{- toYaml $.Values.affinity | nindent 8 }}
      {{- else if $grouped }}
      affinity: # the group stops if two of its pods are down
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: {{ $set.name | quote }}}
      {{- end }}
      {{- with $.Values.extraInitContainers }}
      initContainers: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: kevy
          {{- include "kevy.container" $ | nindent 10 }}
          env: {{- include "kevy.settings" (dict "root" $ "set" $set) | nindent 12 }}
          {{- with $.Values.archive.existingSecret }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
          {{- end }}
          ports:
            - {name: redis, containerPort: 6379}
            {{- if and $grouped (not $set.group) }}
            - {name: primary, containerPort: 7379}
            - {name: sentinel, containerPort: 26379}
            {{- end }}
            {{- if $.Values.metrics.enabled }}
            - {name: metrics, containerPort: 9121}
            {{- end }}
          resources: {{- include "kevy.resources" $ | nindent 12 }}
          startupProbe: # fails until the data is in memory
            exec: {command: [/usr/local/bin/kevy, ping]}
            periodSeconds: 5
            timeoutSeconds: 6
            failureThreshold: 720
          livenessProbe: # any answer will do, also an error that a restart would not mend
            exec: {command: [/usr/local/bin/kevy, ping]}
            periodSeconds: 20
            timeoutSeconds: 10
            failureThreshold: 6
          {{- if $grouped }}
          # A rolling upgrade stops the next pod only when this one is in sync again. A failover is
          # too short to fail the probe three times.
          readinessProbe:
            exec: {command: [/usr/local/bin/kevy, cluster, status, --ready{{ if $.Values.tls.enabled }}, --tls{{ end }}]}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 3
          lifecycle:
            preStop: # until the Service sends no new connections here
              sleep: {seconds: 5}
          {{- else }}
          readinessProbe:
            tcpSocket: {port: redis}
          {{- end }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            {{- if $.Values.archive.existingKeySecret }}
            - {name: archive-key, mountPath: /archive-key, readOnly: true}
            {{- end }}
            {{- if $.Values.tls.enabled }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        {{- with $.Values.archive.existingKeySecret }}
        - name: archive-key
          secret: {secretName: {{ quote . }}, defaultMode: 0440}
        {{- end }}
        {{- if $.Values.tls.enabled }}
        {{- include "kevy.tlsVolume" $ | nindent 8 }}
        {{- end }}
  {{- if $claim }}
        - name: data
          persistentVolumeClaim: {claimName: {{ quote $claim }}}
  {{- else }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: {{ toJson $.Values.dataStorage.accessModes }}
        {{- with $.Values.dataStorage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ $.Values.dataStorage.requestedSize | quote }}}
  {{- end }}
{{- if $grouped }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "kevy.metadata" (dict "root" $ "name" $set.name) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: {{ $set.name | quote }}}
{{- end }}
{{- end }}
