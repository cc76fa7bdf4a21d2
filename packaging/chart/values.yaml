# A value has the same name as in Valkey's chart where it means the same.

image:
  registry: ""
  repository: kevy
  tag: "" # empty: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: [] # names of Secrets

# The name of the Service, and the prefix of all other names. Empty: the name of the release.
fullnameOverride: ""

server:
  enabled: true # false installs only the relays

# A replica group, which fails over by itself. Each of its pods needs a machine of its own.
replica:
  enabled: false
  replicas: 2 # beside the primary

# A cluster of replica groups. The first group runs etcd and begins with all slots, so it must stay
# the first one. kevy cluster rebalance gives slots to the others. Drain and forget a group before
# you remove it here.
cluster:
  enabled: false
  groups: [g1, g2]

auth:
  # A Secret with the passwords. Empty: the chart makes one from the values "password" below.
  usersExistingSecret: ""
  # Each user has permissions, and a password or its passwordKey in the Secret (default: the user's
  # name). The user default may do everything, because the nodes log in as that user. Each byte of its
  # password counts, also a newline at the end. Other passwords must not contain spaces. A group or a
  # cluster stores its users after the first start: change them with ACL SETUSER from then on.
  aclUsers:
    default: {}
    # app: {permissions: "~app:* +@all -@dangerous +info"}

tls:
  enabled: false
  # The certificate must be valid for servers and clients. It must name 127.0.0.1 for the probes,
  # and the Service for the relays.
  existingSecret: ""
  serverPublicKey: server.crt
  serverKey: server.key
  caPublicKey: ca.crt
  requireClientCertificate: false

# A continuous backup.
archive:
  url: "" # such as s3://bucket/prefix?region=eu-west-1
  existingSecret: "" # with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; empty: the pod's role
  existingKeySecret: "" # its entry "key" is a file of kevy archive keygen; empty: no encryption
  lockTime: "" # such as 7d: no client can remove that span
  restoreOnStart: false # a single server that has lost its volume restores the archive

# Relays, by a name of your choice.
relays: {}
#  orders:
#    to: postgres://app@postgres/shop?table=orders
#    name: kevy # the sink stores the position under this name, so never change it later
#    prefixes: ["order:"]
#    existingSecret: orders # its key "password" is the sink's password
#    user: default # of aclUsers
#    storage: "" # the size of a volume at /data, which a webhook and a file need
#    env: {KEVY_RELAY_EMIT: documents}

# A size, or auto: what the memory limit allows by the rule 2.25 × maxmemory + 75 MB; 2800mb without a limit.
# With auto, helm upgrade keeps the running value until the limit changes, and lowers it only with the limit.
maxmemory: auto
resources:
  requests: {cpu: "1", memory: 4Gi} # a request above its limit is lowered to the limit
  limits: {cpu: "2", memory: 6375Mi} # for 2800mb; only snapshots and full resyncs need more than the request

# Further settings, such as KEVY_MAXMEMORY_POLICY: allkeys-lru. They replace the chart's own.
env: {}

dataStorage:
  # Kubernetes refuses a new size in a StatefulSet. To grow the volumes while the pods run:
  #   1. For each pod: kubectl patch pvc data-POD -p '{"spec":{"resources":{"requests":{"storage":"40Gi"}}}}'
  #      The storage class needs allowVolumeExpansion.
  #   2. kubectl delete statefulset NAME --cascade=orphan
  #   3. helm upgrade with the new size. The new StatefulSet adopts the pods.
  requestedSize: 20Gi
  # An existing claim for a single server. A node of a group takes the claim data-POD, if that exists.
  persistentVolumeClaimName: ""
  className: "" # empty: the default class
  accessModes: [ReadWriteOnce]

# These run before each server. The image of kevy has no shell, so this is the place to delete a
# file of the data directory, for example after volumes were restored from snapshots. Such a
# container runs at each start: remove it afterwards.
extraInitContainers: []
#  - name: restored
#    image: busybox
#    command: [rm, -f, /data/NODE]
#    volumeMounts: [{name: data, mountPath: /data}]
# After kevy cluster recover, name only the pods of the missing voting nodes. The survivor needs its etcd.
#  - name: recovered
#    image: busybox
#    command: [sh, -c, 'case $HOSTNAME in kevy-1|kevy-2) rm -rf /data/etcd;; esac']
#    volumeMounts: [{name: data, mountPath: /data}]

service:
  type: ClusterIP
  annotations: {}

metrics:
  enabled: false # port 9121 of each server
  podMonitor: # for the Prometheus Operator, as is prometheusRule
    enabled: false
    extraLabels: {}
  prometheusRule:
    enabled: false
    extraLabels: {}
  dashboard: # a ConfigMap that Grafana's sidecar loads
    enabled: false
    extraLabels: {grafana_dashboard: "1"}

serviceAccount:
  name: "" # of an existing one, for example with the role for the archive

commonLabels: {}
podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
affinity: {} # empty: the pods of a group keep apart

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
