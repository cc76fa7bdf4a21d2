#!/bin/bash
# bench/compare.sh [flags] [peer...]
#   Builds kevy from this tree and runs it side by side with the newest Redis and Valkey that bench/peers.sh has
#   installed, or else with the redis-server in PATH, and with the given peers: name=path
#   (valkey=/opt/valkey/bin/valkey-server; a name that begins with kevy, such as kevy-old=/tmp/kevy, takes kevy's
#   flags), or 'name=path word...' with {port} and {dir} for a command line of its own; kevy=path takes kevy's place.
#   Prints one table of medians. Only its ratios mean something, and only server CPU per command survives a noisy machine.
# flags: --full (all cells, an hour or more; without it the usual commands)
#   --cells REGEXP (of all; --list prints their names; main: the main rows)  --rounds 5  --time 800ms (of each run)  --json
# env: KEVY=path of a kevy binary to measure instead of building one
#   BENCH_SHORT=1: one brief round with few keys, to see whether everything works
set -eu
root=$(cd "$(dirname "$0")/.." && pwd)
kevy=${KEVY:-}
if [ -z "$kevy" ]; then
  built=$(mktemp -d)
  trap 'rm -rf "$built"' EXIT
  kevy=$built/kevy
  (cd "$root" && CGO_ENABLED=0 go build -trimpath -pgo=cmd/kevy/server.pgo -o "$kevy" ./cmd/kevy)
fi
"$kevy" bench compare "$@"
