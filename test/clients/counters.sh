# What the scripts failover and cluster share: nodes, and programs that count with a client library while the nodes
# change. A script defines steady, which succeeds when all nodes serve, and counters, which prints the counters' values.
#
# A client's program gets a mode (plain, sentinel or cluster), addresses and a prefix. It increments four keys without a
# break: two by single commands, one by a pipeline and one by a transaction. Outside a cluster it uses database 1. It
# prints these lines:
#   error TEXT        a command has failed
#   event TEXT        the library has emitted an error event
#   twice KEY A B     the reply B followed the reply A, and is higher than A + 1
#   lost KEY A B      the reply B followed the reply A, and is not higher
#   pause MS          the time between two replies for one key, if it was long
#
# The clients in UNREPEATED do not repeat a command that a planned change has kept from running. They may print errors then.
#
# In Sentinel mode go-redis may send its transaction just as the old primary closes the idle connection. The transaction
# then fails and does not run. The variable crossed counts the planned changes in which that has happened.
CROSSED='error goredis-sentinel:3 EOF' crossed=0
BENCH=${BENCH:-}
WORK=$(mktemp -d)
nodes=() others=() loads=()
trap 'kill -KILL "${loads[@]}" "${nodes[@]}" "${others[@]}" 2>/dev/null; wait 2>/dev/null; rm -rf "$WORK"' EXIT

fail() {
  echo "${0##*/}: $*"
  grep -v '^pause ' "$WORK"/*.out "$WORK"/*.err | tail -n 40
  [ -z "${primary:-}" ] || paste <(printf '%s\n' ${CLIENTS:-}) <(counters | paste - - - -)
  tail -n 25 "$WORK"/*.log
  exit 1
}

# await WHAT COMMAND...: repeats the command until it succeeds
await() {
  local end=$((SECONDS + 60))
  until "${@:2}"; do
    [ $SECONDS -lt $end ] || fail "no $1 after a minute"
    sleep 0.1
  done
}

# Up to six nodes, numbered from 0, are on the ports from BASE on.
# All their ports are below those that the system gives to clients.
free_ports() {
  local port
  BASE=$((3000 + RANDOM % 3000))
  for port in {0,1000,10000,11000,20000}+{0..5}; do
    ! grep -qs ":$(printf %04X $((BASE + port))) " /proc/net/tcp /proc/net/tcp6 || return 1
  done
}

# stop SIGNAL NODE
stop() {
  kill "-$1" "${nodes[$2]}"
  wait "${nodes[$2]}" 2>/dev/null || [ "$1" = KILL ] || fail "node $2 has not stopped cleanly"
  unset "nodes[$2]"
}

# addresses OFFSET: one port of each of the first three nodes
addresses() { echo "127.0.0.1:$((BASE + $1)),127.0.0.1:$((BASE + $1 + 1)),127.0.0.1:$((BASE + $1 + 2))"; }

# cli NODE ARG...
cli() { redis-cli -p $((BASE + $1)) "${@:2}" 2>/dev/null; }

install() {
  local lib
  timeout 150 go -C goredis build -o "$WORK/goredis" ./load || return 1
  for lib in ioredis noderedis glide; do
    [ -d $lib/node_modules ] || (cd $lib && timeout 100 npm ci --no-audit --no-fund --loglevel=error) || return 1
  done
  [ -n "${PYTHON:-}" ] || timeout 150 micromamba create -y -q -p "$WORK/python" -c conda-forge redis-py
}

# count LIBRARY-MODE ADDRESSES: starts a client's program
count() {
  local program
  case $1 in
    goredis-*) program=("$WORK/goredis") ;;
    redispy-*) program=("${PYTHON:-$WORK/python/bin/python}" redispy/load.py) ;;
    phpredis-* | predis-*) program=(php "${1%-*}/load.php") ;;
    redisrb-*) program=(ruby redisrb/load.rb) ;;
    *) program=(node "${1%-*}/load.js") ;;
  esac
  "${program[@]}" "${1#*-}" "$2" "$1:" >"$WORK/$1.out" 2>"$WORK/$1.err" &
  loads+=($!)
}

end_counting() {
  kill -KILL "${loads[@]}"
  wait "${loads[@]}" 2>/dev/null
  loads=()
}

# above OLD...: each counter has grown, by enough that its client has printed what came before
above() {
  local now
  for now in $(counters | sed 's/^$/0/'); do
    [ "$now" -ge $(($1 + 10)) ] 2>/dev/null || return 1
    shift
  done
  [ $# -eq 0 ]
}

# flowing: waits until all clients write again
flowing() {
  await "steady nodes" steady
  await "progress of all clients" above $(counters | sed 's/^$/0/')
}

# change KIND NAME COMMAND...: runs the command and judges what the clients print. KIND is planned or unplanned.
change() {
  local c lines errors twice pause
  local -A from
  flowing
  for c in $CLIENTS; do from[$c]=$(($(wc -l <"$WORK/$c.out") + 1)); done
  "${@:3}"
  flowing

  for c in $CLIENTS; do
    lines=$(tail -n "+${from[$c]}" "$WORK/$c.out")
    errors=$(grep -c '^error ' <<<"$lines") twice=$(grep -c '^twice ' <<<"$lines")
    pause=$(awk '$1 == "pause" && $2 > most {most = $2} END {print most + 0}' <<<"$lines")
    [ -z "$BENCH" ] || printf '%-28s %-19s %4d errors %3d events %2d twice %5d ms\n' \
      "$2" "$c" "$errors" "$(grep -c '^event ' <<<"$lines")" "$twice" "$pause"
    [ -z "$BENCH" ] || grep '^error ' <<<"$lines" | sed -E 's/:[0-9]+//g' | sort | uniq -c
    ! grep '^lost ' <<<"$lines" || fail "$2: $c has lost an acknowledged write"
    [ "$1" = planned ] || continue
    ! grep -qxF "$CROSSED" <<<"$lines" || errors=$((errors - 1)) crossed=$((crossed + 1))
    [[ " $UNREPEATED " != *" $c "* ]] || errors=0
    [ $((errors + twice)) -eq 0 ] || fail "$2: $c has had $errors errors, and $twice writes ran twice"
    [ -z "$BENCH" ] || [ "$pause" -lt 500 ] || [ "$c" = predis-sentinel ] || slow=1 # Predis sleeps for 1 s before it retries
  done
  [ -n "$BENCH" ] || echo "$2: ok"
}
