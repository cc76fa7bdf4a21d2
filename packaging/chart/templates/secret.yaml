{{- if not .Values.auth.usersExistingSecret }}
apiVersion: v1
kind: Secret
metadata: {{- include "kevy.metadata" (dict "root" . "name" (printf "%s-auth" (include "kevy.name" .))) | nindent 2 }}
data:
  {{- range $user, $rules := .Values.auth.aclUsers }}
  {{- $missing := printf "set auth.usersExistingSecret, or auth.aclUsers.%s.password" $user }}
  {{ $rules.passwordKey | default $user | quote }}: {{ required $missing $rules.password | default "" | b64enc | quote }}
  {{- end }}
{{- end }}
