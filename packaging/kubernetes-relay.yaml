# A relay from the server of kubernetes.yaml to a PostgreSQL table. It needs the server's secret, and
# one with the sink's password:
#   kubectl create secret generic kevy-relay --from-literal=password=...
# Generated from chart/examples/relay.yaml: REWRITE=1 go test ./packaging -run Chart
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "kevy-relay"
spec:
  # Two pods with one relay name would take over from each other in turns.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {app: "kevy-relay"}
  template:
    metadata:
      labels:
        app: kevy-relay
        app.kubernetes.io/instance: kevy
        app.kubernetes.io/name: kevy-relay
    spec:
      enableServiceLinks: false # kevy would take variables such as KEVY_PORT for settings
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 999
        runAsNonRoot: true
        runAsUser: 999
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: relay
          image: "kevy:latest"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          args: [feed, relay]
          env:
            - name: KEVY_RELAY_FROM_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: "kevy"
                  key: "password"
            - name: KEVY_RELAY_TO_PASSWORD
              valueFrom:
                secretKeyRef: {name: "kevy-relay", key: password}
            - {name: KEVY_RELAY_FROM, value: "redis://kevy:6379"}
            - {name: KEVY_RELAY_LOGFORMAT, value: "json"}
            - {name: KEVY_RELAY_METRICS_ADDR, value: ":9122"}
            - {name: KEVY_RELAY_PREFIX, value: "user:"}
            - {name: KEVY_RELAY_TO, value: "postgres://app@postgres/shop?table=users"}
          ports:
            - {name: metrics, containerPort: 9122}
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 512Mi}
          readinessProbe: # no liveness probe: a restart does not help while the sink is down
            httpGet: {path: /healthz, port: metrics}
