#!/bin/bash
# The documented commands against a real Kubernetes API server, with its controllers.
# There is no node here: once the controller has made the pod, this script reports the pod as ready in
# the place of a kubelet. What the pod runs is tested with Docker (docker.sh).
set -eE
export HOME=/tmp/kube KUBECONFIG=/tmp/kube/config
trap 'echo "failed: $BASH_COMMAND (line $LINENO of $0)"; tail -n 3 /tmp/kube/*.log' ERR
mkdir -p /tmp/kube
cd /tmp/kube
echo 'secret,admin,1,system:masters' >tokens
openssl genrsa -out key 2048 2>/dev/null
cat >config <<'END'
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "https://127.0.0.1:6443", insecure-skip-tls-verify: true}}]
users: [{name: admin, user: {token: secret}}]
contexts: [{name: test, context: {cluster: test, user: admin}}]
current-context: test
END
etcd --data-dir etcd >etcd.log 2>&1 &
kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address 127.0.0.1 \
  --cert-dir certs --token-auth-file tokens --authorization-mode AlwaysAllow --service-cluster-ip-range 10.0.0.0/24 \
  --service-account-issuer https://test --service-account-key-file key --service-account-signing-key-file key \
  >apiserver.log 2>&1 &
for _ in $(seq 200); do
  [ "$(kubectl get --raw /readyz 2>/dev/null)" = ok ] && break
  sleep 0.3
done
kube-controller-manager --kubeconfig config --cert-dir certs --service-account-private-key-file key --leader-elect=false \
  --controllers statefulset-controller,deployment-controller,replicaset-controller,serviceaccount-controller \
  >controller.log 2>&1 &
for _ in $(seq 100); do
  kubectl get serviceaccount default >/dev/null 2>&1 && break
  sleep 0.2
done

# Kubernetes then creates only pods that meet its strictest level of Pod Security.
kubectl label namespace default pod-security.kubernetes.io/enforce=restricted >/dev/null
if kubectl run root --image kevy 2>/tmp/refused; then exit 1; fi
grep -q 'violates PodSecurity' /tmp/refused

# await_pod SELECTOR: waits until a controller has created such a pod
await_pod() { timeout 60 sh -c "until kubectl get pod -l $1 -o name | grep pod/; do sleep 0.2; done"; }

# a kubelet's part
(
  until kubectl get pod kevy-0 >/dev/null 2>&1; do sleep 0.3; done
  kubectl patch pod kevy-0 --subresource status --patch "{\"status\": {\"phase\": \"Running\", \"conditions\": [
    {\"type\": \"Ready\", \"status\": \"True\", \"lastTransitionTime\": \"$(date -u +%FT%TZ)\"}]}}" >/dev/null
) &
timeout 100 bash /srv/1.sh
cat /tmp/printed
[ "$(kubectl get pvc -o name)" = persistentvolumeclaim/data-kevy-0 ]
[ "$(kubectl get service kevy -o jsonpath='{.spec.clusterIP}')" = None ]

bash /srv/2.sh
cat /tmp/printed
await_pod app=kevy-relay

bash /srv/3.sh
cat /tmp/printed
timeout 30 sh -c 'until kubectl get pod kevy-group-2 -o name 2>/dev/null; do sleep 0.2; done' # while no pod is ready

kubectl apply --dry-run=server --validate=strict -f /srv/kevy/packaging/kubernetes.yaml \
  -f /srv/kevy/packaging/kubernetes-relay.yaml -f /srv/kevy/packaging/kubernetes-group.yaml >/dev/null

bash /srv/4.sh
cat /tmp/printed
await_pod app=shop

# The other forms of the chart. The kinds of the Prometheus Operator are unknown to this server.
chart=/srv/kevy/packaging/chart
all="-f $chart/examples/production.yaml --set metrics.podMonitor.enabled=false,metrics.prometheusRule.enabled=false"
helm install single $chart --set auth.aclUsers.default.password=secret >/dev/null
helm install group $chart $all >/dev/null
helm install cluster $chart $all --set cluster.enabled=true >/dev/null
for app in single group group-audit cluster-g1 cluster-g2; do await_pod app=$app; done
helm template cluster $chart $all --set cluster.enabled=true | kubectl apply --dry-run=server --validate=strict -f - >/dev/null
