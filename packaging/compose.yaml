# kevy with Docker Compose:
#   KEVY_REQUIREPASS=... docker compose -f packaging/compose.yaml up -d --wait
name: kevy
services:
  kevy:
    image: kevy
    restart: unless-stopped
    ports: ["127.0.0.1:6379:6379"] # without 127.0.0.1: for other machines too
    environment:
      - KEVY_REQUIREPASS=${KEVY_REQUIREPASS:?give the server a password}
      - KEVY_MAXMEMORY=2800mb # for mem_limit below: see docs/guides/operate.md
      # A copy of everything in a bucket: s3://bucket/prefix?region=eu-west-1. Empty: none
      - KEVY_ARCHIVE_URL=${KEVY_ARCHIVE_URL:-}
      - KEVY_ARCHIVE_LOCK_TIME=${KEVY_ARCHIVE_LOCK_TIME:-0} # for production 7d: no client can remove that span
      - KEVY_ARCHIVE_RESTORE_ON_START=${KEVY_ARCHIVE_RESTORE_ON_START:-no} # yes: refill a lost volume
      - AWS_ACCESS_KEY_ID
      - AWS_SECRET_ACCESS_KEY
      - KEVY_SHUTDOWN_TIMEOUT=50 # time for the last upload; shorter than stop_grace_period
    stop_grace_period: 60s
    volumes: ["data:/data"]
    mem_limit: 6375m
    read_only: true
    tmpfs: ["/tmp"]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
volumes:
  data:
