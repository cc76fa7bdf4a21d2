# One service for each shape in which people run the images of Redis and Valkey. dropin.sh explains the labels.
x-often: &often {interval: 300ms, retries: 200}
networks:
  default: {name: swap, external: true}

services:
  no-command:
    image: $IMAGE
    healthcheck: {<<: *often, test: [CMD, redis-cli, --raw, incr, ping]}
    labels: {log: without a password, check: "grep -q '^Uid:.999' /proc/1/status"}

  only-flags-and-a-mount-of-root:
    image: $IMAGE
    command: --appendonly yes --requirepass secret --save 60 1
    volumes: [./made-by-docker:/data]
    environment: {PASSWORD: secret}
    healthcheck: {<<: *often, test: 'redis-cli -a "$$PASSWORD" ping | grep -q PONG'}
    labels: {client: -a secret, log: from=/data/appendonlydir}

  valkey-with-extra-flags:
    image: $IMAGE
    command: [valkey-server, --save, "", --appendonly, "no"]
    environment: {VALKEY_EXTRA_FLAGS: --port 7000 --maxmemory 200mb}
    mem_limit: 256m
    healthcheck: {<<: *often, test: [CMD-SHELL, valkey-cli -h localhost -p 7000 ping || exit 1]}
    labels: {client: -p 7000, log: does not fit the container}

  in-a-shell:
    image: $IMAGE
    command: [sh, -c, 'redis-server --requirepass "$$(cat /run/secrets/password)"']
    volumes: ["./mounted:/run/secrets:ro"]
    healthcheck: {<<: *often, test: [CMD, redis-cli, ping]} # NOAUTH has the exit code 0
    labels: {client: -a secret}

  only-a-file:
    image: $IMAGE
    command: /etc/redis/redis.conf
    volumes: ["./mounted:/etc/redis:ro", /tmp]
    environment: {REDISCLI_AUTH: secret}
    healthcheck: {<<: *often, test: [CMD, bash, -c, '[[ $$(redis-cli -p 7000 ping) == PONG ]]']}
    labels: {client: -p 7000 -a secret, check: test -e /tmp/MANIFEST}

  own-entry-point:
    image: $IMAGE
    entrypoint: [/bin/sh, -c, exec docker-entrypoint.sh redis-server --aclfile /etc/redis/users.acl]
    volumes: ["./mounted:/etc/redis:ro"]
    cap_drop: [ALL]
    healthcheck: {<<: *often, test: [CMD, redis-cli, -e, -u, "redis://default:secret@localhost/1", ping]}
    labels: {client: -a secret}

  another-user:
    image: $IMAGE
    user: "1000:1000"
    read_only: true
    healthcheck: {<<: *often, test: [CMD, redis-cli, --pass, unused, PING]}

  shared-volume:
    image: $IMAGE
    volumes: [./shared:/data]
    labels: {check: "stat -c %u uploads | grep -qx 1234"}

  private-configuration:
    image: $IMAGE
    command: /etc/redis/redis.conf
    volumes: [./private:/etc/redis]
    labels: {client: -a secret}
