# A relay from the server of kubernetes.yaml to a PostgreSQL table. It needs the server's secret, and
# one with the sink's password:
#   kubectl create secret generic kevy-relay --from-literal=password=...
fullnameOverride: kevy
server: {enabled: false}
auth:
  usersExistingSecret: kevy
  aclUsers: {default: {passwordKey: password}}
relays:
  relay:
    to: postgres://app@postgres/shop?table=users
    prefixes: ["user:"]
    existingSecret: kevy-relay
