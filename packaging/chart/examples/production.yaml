# A replica group with users, TLS, a backup, a relay and monitoring. Add cluster.enabled=true for a
# cluster. It needs these Secrets:
#   kevy-users  the keys default, app and relay, each with a password
#   kevy-tls    the keys server.crt, server.key and ca.crt
#   kevy-s3     the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
#   kevy-backup the key "key", with a file of kevy archive keygen. Keep a copy outside the cluster
replica: {enabled: true}
auth:
  usersExistingSecret: kevy-users
  aclUsers:
    app: {permissions: "~app:* +@all -@dangerous +info"}
    relay: {permissions: "%R~* +feed.follow +feed.info +feed.scan +select +cluster.map"}
tls: {enabled: true, existingSecret: kevy-tls}
archive:
  url: "s3://bucket/kevy?region=eu-west-1"
  existingSecret: kevy-s3
  existingKeySecret: kevy-backup
  lockTime: 7d
  restoreOnStart: true # takes effect without replica.enabled: a node of a group copies its primary
relays:
  audit: {to: "file:/data/changes.jsonl", user: relay, storage: 10Gi}
metrics:
  enabled: true
  podMonitor: {enabled: true}
  prometheusRule: {enabled: true}
  dashboard: {enabled: true}
