#!/bin/bash
# The drop-in image in a real Docker engine. Each service of /srv/services.yaml first runs on a real
# Redis, which leaves a key in its volume. Then only the image changes. The service must become
# healthy, give that key to another container, and stop cleanly.
set -eE
trap 'echo "failed: $BASH_COMMAND (line $LINENO of $0)"; tail -5 /tmp/engine.log /tmp/compose.log' ERR
. /srv/engine.sh
docker load -i /srv/kevy/dist/kevy-dropin-image-*.tar

# No image is downloaded: "redis:7" is the drop-in with this machine's Redis in the place of kevy.
mkdir -p /tmp/redis/usr/local/bin
cd /tmp/redis
for program in server cli; do
  cp -L --parents $(ldd /usr/bin/redis-$program | grep -o '/[^ ]*') .
  for product in redis valkey; do cp -L /usr/bin/redis-$program usr/local/bin/$product-$program; done
done
base=$(docker create kevy-dropin)
tar -c ./* | docker cp - "$base:/"
docker commit "$base" redis:7 >/dev/null

echo "== documented commands"
bash /srv/1.sh </dev/null
bash /srv/2.sh </dev/null

echo "== services"
cd /srv
mkdir mounted
echo secret >mounted/password
echo 'user default on >secret ~* &* +@all' >mounted/users.acl
printf 'port 7000\ndir /tmp\nappendonly yes\nappendfilename my.aof\nrequirepass secret\n' >mounted/redis.conf

mkdir -p shared/uploads
chown 1234 shared/uploads
(umask 077 && mkdir private && echo 'requirepass secret' >private/redis.conf)

compose() { docker compose -p swap -f services.yaml "$@" 2>>/tmp/compose.log; }

# client: prints the flags with which redis-cli reaches the container
client() { docker inspect -f '--no-auth-warning {{index .Config.Labels "client"}}' "$container"; }

# soon COMMAND...: repeats a command until it succeeds, as long as the container runs
soon() {
  for _ in $(seq 100); do
    ! "$@" 2>/dev/null || return 0
    [ "$(docker inspect -f '{{.State.Running}}' "$container")" = true ] || break
    sleep 0.3
  done
  return 1
}

redis_saves() {
  printf 'SET owner %s\nSAVE\nINFO memory\n' "$service" | docker exec -i "$container" redis-cli $(client) |
    grep -cE '^OK|^mem_allocator:jemalloc' | grep -qx 3
}
healthy() { docker inspect -f '{{with .State.Health}}{{.Status}}{{else}}healthy{{end}}' "$container" | grep -qx healthy; }
has_key() { docker exec client redis-cli -h "$service" $(client) GET owner | grep -qx "$service"; }
stops() { docker stop "$container" >/dev/null && [ "$(docker inspect -f '{{.State.ExitCode}}' "$container")" = 0 ]; }

# as_labelled: the label check is a command that must succeed in the container, and log a part of its log
as_labelled() {
  docker exec "$container" sh -c "$(docker inspect -f '{{index .Config.Labels "check"}}' "$container")" &&
    { echo; docker logs "$container" 2>&1; } | grep -qF "$(docker inspect -f '{{index .Config.Labels "log"}}' "$container")"
}

# swap: takes one service from Redis to kevy. After a failure, step says what did not work.
swap() {
  container=swap-$service-1
  step="run on Redis" && IMAGE=redis:7 compose up -d "$service" && soon redis_saves &&
    step="start" && compose up -d "$service" &&
    step="become healthy" && soon healthy &&
    step="give the key to a client" && soon has_key &&
    step="do what its labels say" && as_labelled &&
    step="stop cleanly" && stops
}

export IMAGE=kevy-dropin
docker network create --internal swap >/dev/null
docker run -d --name client --network swap --stop-signal KILL redis:7 sleep 86400 >/dev/null
passed=0 failed=0
for service in $(compose config --services | sort); do
  if swap; then
    passed=$((passed + 1))
  else
    failed=$((failed + 1))
    echo "$service does not $step:"
    docker logs --tail 5 "$container" || tail -3 /tmp/compose.log
  fi
  docker rm -fv "$container" >/dev/null || true
done
echo "services: $passed work, $failed don't"
[ $failed = 0 ] && [ $passed -gt 0 ]
