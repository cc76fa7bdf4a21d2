# A replica group of three nodes on Kubernetes 1.30 or newer. It needs three machines, and a secret
# with the password:
#   kubectl create secret generic kevy-group --from-literal=password=...
# Clients connect to kevy-group:6379. Sentinel clients connect to kevy-group:26379, and ask for "kevy".
fullnameOverride: kevy-group
replica: {enabled: true}
auth:
  usersExistingSecret: kevy-group
  aclUsers: {default: {passwordKey: password}}
