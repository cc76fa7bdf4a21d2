# kevy on Kubernetes. It needs a secret with the server's password:
#   kubectl create secret generic kevy --from-literal=password=...
# Clients connect to kevy:6379. The pod is called kevy-0.
fullnameOverride: kevy
auth:
  usersExistingSecret: kevy
  aclUsers: {default: {passwordKey: password}}
resources:
  requests: {cpu: 500m}
