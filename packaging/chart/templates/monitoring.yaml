{{- $name := include "kevy.name" . }}
{{- $metrics := .Values.metrics }}
{{- if $metrics.podMonitor.enabled }}
{{- if not $metrics.enabled }}{{ fail "metrics.podMonitor needs metrics.enabled" }}{{ end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{- include "kevy.metadata" (dict "root" . "name" $name "labels" $metrics.podMonitor.extraLabels) | nindent 2 }}
spec:
  jobLabel: app.kubernetes.io/name # the alerts expect the jobs kevy and kevy-relay
  selector:
    matchLabels: {app.kubernetes.io/instance: {{ quote $name }}}
  podMetricsEndpoints:
    - port: metrics
{{- end }}
{{- if $metrics.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "kevy.metadata" (dict "root" . "name" $name "labels" $metrics.prometheusRule.extraLabels) | nindent 2 }}
spec: {{- .Files.Get "monitoring/alerts.yml" | nindent 2 }}
{{- end }}
{{- if $metrics.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "kevy.metadata" (dict "root" . "name" (printf "%s-dashboard" $name) "labels" $metrics.dashboard.extraLabels) | nindent 2 }}
data:
  kevy.json: {{ .Files.Get "monitoring/dashboard.json" | quote }}
{{- end }}
