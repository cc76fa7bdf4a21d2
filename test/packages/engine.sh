# Starts a Docker engine in the room. It stops with the script, so the next part can have the network.
export HOME=/root DOCKER_HOST=unix:///run/docker.sock
dockerd --exec-opt native.cgroupdriver=cgroupfs --cgroup-parent /kevy-packages --host "$DOCKER_HOST" --group root \
  >/tmp/engine.log 2>&1 &
engine=$!
trap 'kill $engine; wait $engine || true' EXIT
for _ in $(seq 100); do
  docker version >/dev/null 2>&1 && break
  sleep 0.2
done
docker version --format 'Docker {{.Server.Version}}'
