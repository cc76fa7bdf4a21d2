# A replica group of three nodes on Kubernetes (docs/failover.md). It needs three machines, and a
# secret with the password:
#   kubectl create secret generic kevy-group --from-literal=password=...
# Clients connect to kevy-group:6379. Sentinel clients connect to kevy-group:26379, and ask for "kevy".
apiVersion: v1
kind: Service
metadata:
  name: kevy-group
spec:
  selector: {app: kevy-group}
  ports:
    - {name: redis, port: 6379, targetPort: primary} # any pod leads to the primary
    - {name: sentinel, port: 26379, targetPort: sentinel}
---
# Gives each pod a name in DNS.
apiVersion: v1
kind: Service
metadata:
  name: kevy-group-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true # a pod is ready only after it has found the others
  selector: {app: kevy-group}
  ports:
    - {name: redis, port: 6379}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kevy-group
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: kevy-group}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kevy-group
spec:
  serviceName: kevy-group-nodes
  replicas: 3
  podManagementPolicy: Parallel # the first pod can't become ready alone
  minReadySeconds: 10
  selector:
    matchLabels: {app: kevy-group}
  template:
    metadata:
      labels: {app: kevy-group}
    spec:
      enableServiceLinks: false # kevy would read variables such as KEVY_GROUP_PORT as settings
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 65
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: kevy-group}
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: kevy
          image: kevy:latest
          imagePullPolicy: IfNotPresent
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - {name: DOMAIN, value: kevy-group-nodes.$(NAMESPACE).svc}
            - name: KEVY_CLUSTER_NODES
              value: kevy-group-0.$(DOMAIN),kevy-group-1.$(DOMAIN),kevy-group-2.$(DOMAIN)
            - {name: KEVY_CLUSTER_ANNOUNCE_HOSTNAME, value: $(POD).$(DOMAIN)}
            - {name: KEVY_CLUSTER_SHARE_USERS, value: "yes"} # to change the password, see docs/security.md
            - name: KEVY_REQUIREPASS
              valueFrom:
                secretKeyRef: {name: kevy-group, key: password}
            # One backup for the group, in a bucket: s3://bucket/prefix?region=eu-west-1. Empty: none.
            - {name: KEVY_ARCHIVE_URL, value: ""}
            - {name: KEVY_MAXMEMORY, value: 2800mb} # for the memory limit below: see docs/sizing.md
            - {name: KEVY_LOGFORMAT, value: json}
            - {name: KEVY_SHUTDOWN_TIMEOUT, value: "50"} # with preStop, shorter than the grace period
          ports:
            - {name: redis, containerPort: 6379}
            - {name: primary, containerPort: 7379}
            - {name: sentinel, containerPort: 26379}
          resources:
            requests: {cpu: "1", memory: 4Gi}
            limits: {cpu: "2", memory: 4Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          startupProbe: # fails until the data is in memory
            exec: {command: [/usr/local/bin/kevy, ping]}
            periodSeconds: 5
            timeoutSeconds: 6
            failureThreshold: 720
          # A rolling upgrade stops the next pod only when this one is in sync again. A failover is
          # too short to fail the probe three times.
          readinessProbe:
            exec: {command: [/usr/local/bin/kevy, cluster, status, --ready]}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 3
          livenessProbe: # succeeds while the group is down, which a restart would not help
            exec: {command: [/usr/local/bin/kevy, ping]}
            periodSeconds: 20
            timeoutSeconds: 10
            failureThreshold: 6
          lifecycle:
            preStop: # until the Service sends no new connections here; needs Kubernetes 1.30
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
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
