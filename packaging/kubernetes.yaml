# kevy on Kubernetes. It needs a secret with the server's password:
#   kubectl create secret generic kevy --from-literal=password=...
# Clients connect to kevy:6379. The pod is called kevy-0.
# Generated from chart/examples/server.yaml: REWRITE=1 go test ./packaging -run Chart
apiVersion: v1
kind: Service
metadata:
  name: "kevy"
spec:
  clusterIP: None
  selector: {app: "kevy"}
  ports:
    - {name: redis, port: 6379}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "kevy"
spec:
  serviceName: "kevy"
  replicas: 1 # several pods would be separate servers
  selector:
    matchLabels: {app: "kevy"}
  template:
    metadata:
      labels:
        app: kevy
        app.kubernetes.io/instance: kevy
        app.kubernetes.io/name: kevy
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
      terminationGracePeriodSeconds: 65 # longer than preStop and KEVY_SHUTDOWN_TIMEOUT together
      containers:
        - name: kevy
          image: "kevy:latest"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          env:
            - name: KEVY_REQUIREPASS
              valueFrom:
                secretKeyRef:
                  name: "kevy"
                  key: "password"
            - {name: KEVY_ARCHIVE_URL, value: ""}
            - {name: KEVY_LOGFORMAT, value: "json"}
            - {name: KEVY_MAXMEMORY, value: "2800mb"}
            - {name: KEVY_SHUTDOWN_TIMEOUT, value: "50"}
          ports:
            - {name: redis, containerPort: 6379}
          resources:
            limits:
              cpu: "2"
              memory: 6375Mi
            requests:
              cpu: 500m
              memory: 4Gi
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
          readinessProbe:
            tcpSocket: {port: redis}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        resources:
          requests: {storage: "20Gi"}
