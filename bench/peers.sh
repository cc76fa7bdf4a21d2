#!/bin/bash
# bench/peers.sh [DIR]: installs the servers that kevy is compared with into DIR, one folder each
# (default: $TESTKIT_PEERS, or /opt/peers). What is there already stays. Needs micromamba.
set -u
dir=${1:-${TESTKIT_PEERS:-/opt/peers}}
command -v micromamba >/dev/null || { echo "peers: micromamba is not installed"; exit 1; }
mkdir -p "$dir" || exit 1
failed=0
while read -r name package; do
  [ -d "$dir/$name/bin" ] && continue
  echo "peers: installing $package in $dir/$name"
  micromamba create -y -q -p "$dir/$name" -c conda-forge "$package" >/dev/null || { echo "peers: $package failed"; failed=1; }
done <<'LIST'
redis62 redis-server=6.2
redis72 redis-server=7.2
redis74 redis-server=7.4
redis88 redis-server=8.8
valkey91 valkey-server=9.1
LIST
exit $failed
