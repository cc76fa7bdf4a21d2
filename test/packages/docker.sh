#!/bin/bash
# The container image in a real Docker engine: the documented commands, and what the image promises.
set -eE
trap 'echo "failed: $BASH_COMMAND (line $LINENO of $0)"; tail -5 /tmp/engine.log; docker logs kevy 2>&1 | tail' ERR
. /srv/engine.sh

echo "== documented commands"
mkdir /tmp/s3
versitygw --port 172.17.0.1:7070 --access ... --secret ... --quiet posix /tmp/s3 >/tmp/s3.log 2>&1 &
mkdir /tmp/s3/bucket
sed -i 's#region=eu-west-1#region=us-east-1\&endpoint=http://172.17.0.1:7070#' /srv/2.sh
bash /srv/1.sh
bash /srv/2.sh

echo "== without rights, without a writable file system, with limits"
docker run -d --name kevy --read-only --tmpfs /tmp --cap-drop ALL --security-opt no-new-privileges --cpus 1 --memory 1g \
  -e KEVY_REQUIREPASS=a -e KEVY_PORT=7000 -e TZ=Asia/Kolkata -p 127.0.0.1:6379:7000 kevy --maxmemory 700mb
export REDISCLI_AUTH=a
[ "$(redis-cli SET k v)" = OK ]
[ "$(docker exec kevy kevy ping)" = PONG ]
redis-cli INFO | grep -E '^(total_system_memory:1073741824|maxmemory:734003200)'
docker logs kevy 2>&1 | grep -F 'dir=/data shards=1 ' | grep -F '+05:30 '
until [ "$(docker inspect -f '{{.State.Health.Status}}' kevy)" = healthy ]; do sleep 0.5; done
docker run --rm --read-only --cap-drop ALL --network container:kevy -e KEVY_RELAY_FROM=127.0.0.1:7000 \
  -e KEVY_RELAY_FROM_PASSWORD=a -e KEVY_RELAY_TO=- kevy feed relay --check | grep '^server: *ok'
docker stop kevy
[ "$(docker inspect -f '{{.State.ExitCode}}' kevy)" = 0 ]
docker logs kevy 2>&1 | grep 'stopped cleanly'
docker rm kevy
