# A replica group of three nodes on Kubernetes 1.30 or newer. It needs three machines, and a secret
# with the password:
#   kubectl create secret generic kevy-group --from-literal=password=...
# Clients connect to kevy-group:6379. Sentinel clients connect to kevy-group:26379, and ask for "kevy".
# Generated from chart/examples/group.yaml: REWRITE=1 go test ./packaging -run Chart
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "kevy-group"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: "kevy-group"}
---
apiVersion: v1
kind: Service
metadata:
  name: "kevy-group"
spec:
  selector: {app: "kevy-group"}
  ports:
    - {name: redis, port: 6379, targetPort: primary} # any pod leads to the primary
    - {name: sentinel, port: 26379, targetPort: sentinel}
---
apiVersion: v1
kind: Service
metadata:
  name: "kevy-group-nodes"
spec:
  clusterIP: None # gives each pod a name in DNS
  publishNotReadyAddresses: true # a pod is ready only after it has found the others
  selector: {app: "kevy-group"}
  ports:
    - {name: redis, port: 6379}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "kevy-group"
spec:
  serviceName: kevy-group-nodes
  replicas: 3
  podManagementPolicy: Parallel # the first pod can't become ready alone
  minReadySeconds: 10
  selector:
    matchLabels: {app: "kevy-group"}
  template:
    metadata:
      labels:
        app: kevy-group
        app.kubernetes.io/instance: kevy-group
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
      affinity: # the group stops if two of its pods are down
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: "kevy-group"}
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
                  name: "kevy-group"
                  key: "password"
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: KEVY_CLUSTER_NODES
              value: kevy-group-0.kevy-group-nodes.$(NAMESPACE).svc,kevy-group-1.kevy-group-nodes.$(NAMESPACE).svc,kevy-group-2.kevy-group-nodes.$(NAMESPACE).svc
            - {name: KEVY_CLUSTER_ANNOUNCE_HOSTNAME, value: "$(POD).kevy-group-nodes.$(NAMESPACE).svc"}
            - {name: KEVY_CLUSTER_SHARE_USERS, value: "yes"} # from then on, ACL SETUSER changes passwords
            - {name: KEVY_ARCHIVE_URL, value: ""}
            - {name: KEVY_LOGFORMAT, value: "json"}
            - {name: KEVY_MAXMEMORY, value: "2800mb"}
            - {name: KEVY_SHUTDOWN_TIMEOUT, value: "50"}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: primary, containerPort: 7379}
            - {name: sentinel, containerPort: 26379}
          resources:
            limits:
              cpu: "2"
              memory: 6375Mi
            requests:
              cpu: "1"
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
          # A rolling upgrade stops the next pod only when this one is in sync again. A failover is
          # too short to fail the probe three times.
          readinessProbe:
            exec: {command: [/usr/local/bin/kevy, cluster, status, --ready]}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 3
          lifecycle:
            preStop: # until the Service sends no new connections here
              sleep: {seconds: 5}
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
