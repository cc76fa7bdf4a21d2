# A replica group of three nodes with Docker Compose (docs/guides/replica-group.md):
#   KEVY_REQUIREPASS=... docker compose -f packaging/compose-group.yaml up -d --wait
# Each of the ports 7379, 7380 and 7381 leads to the primary. The nodes share one machine, so the
# group survives the loss of a container, but not that of the machine.
name: kevy-group
x-settings: &settings
  KEVY_CLUSTER_NODES: kevy-a,kevy-b,kevy-c
  KEVY_CLUSTER_SHARE_USERS: "yes" # to change the password, see docs/guides/security.md
  KEVY_REQUIREPASS: ${KEVY_REQUIREPASS:?give the nodes a password}
  KEVY_MAXMEMORY: 1300mb # for mem_limit below: see docs/guides/operate.md
  KEVY_SHUTDOWN_TIMEOUT: "50" # shorter than stop_grace_period
x-node: &node
  image: kevy
  restart: unless-stopped
  stop_grace_period: 60s
  mem_limit: 3000m
  read_only: true
  tmpfs: ["/tmp"]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
services:
  kevy-a:
    <<: *node
    environment: {<<: *settings, KEVY_CLUSTER_ANNOUNCE_HOSTNAME: kevy-a}
    ports: ["127.0.0.1:7379:7379"] # without 127.0.0.1: for other machines too
    volumes: ["data-a:/data"]
  kevy-b:
    <<: *node
    environment: {<<: *settings, KEVY_CLUSTER_ANNOUNCE_HOSTNAME: kevy-b}
    ports: ["127.0.0.1:7380:7379"]
    volumes: ["data-b:/data"]
  kevy-c:
    <<: *node
    environment: {<<: *settings, KEVY_CLUSTER_ANNOUNCE_HOSTNAME: kevy-c}
    ports: ["127.0.0.1:7381:7379"]
    volumes: ["data-c:/data"]
volumes:
  data-a:
  data-b:
  data-c:
