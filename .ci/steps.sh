# .ci/steps.sh: how .ci/run runs its steps. The step NAME is the shell function step_NAME. It runs
# at most once, and is never retried. OUT is the folder for the steps' logs and results.

# tier_of NAME: prints the tier of a step, or nothing if there is no such step
tier_of() { awk -v step="$1" '$1 == step { print $2 }' .ci/tiers; }

# chosen TIER: prints the steps that STEPS names, or without STEPS those of the tier
chosen() {
  awk -v tier="$1" -v steps="${STEPS:-}" '
    /^[a-z]/ && (steps == "" ? $2 == tier : index(" " steps " ", " " $1 " ")) { print $1 }' .ci/tiers
}

# check_steps: refuses a mistyped name in STEPS, because the other steps alone could pass
check_steps() {
  local name
  for name in ${STEPS:-}; do
    [ -n "$(tier_of "$name")" ] || { echo "STEPS: .ci/tiers has no step $name" >&2; return 1; }
  done
}

# once NAME: runs a step, or waits for the process that runs it. Returns the step's status.
# With SHOW set, the step's output also goes to the terminal.
once() (
  local name=$1 STEP=$1 show=${SHOW:-} TIMEFORMAT='%0R %0U %0S'
  unset SHOW
  exec 9>"$OUT/$name.lock"
  flock 9
  if [ ! -e "$OUT/$name.status" ]; then
    echo "$name" >>"$OUT/begun"
    if [ -n "$show" ]; then
      touch "$OUT/$name.shown"
      exec > >(exec tee "$OUT/$name.log" 9>&-)
    else
      exec >"$OUT/$name.log"
    fi
    { time { ("step_$name") </dev/null 2>&1 9>&-; }; } 2>"$OUT/$name.time"
    echo $? >"$OUT/$name.status"
  fi
  [ "$(cat "$OUT/$name.status")" = 0 ]
)

# need NAME...: gives a step the results of other steps, whether STEPS has those or not.
need() {
  local name
  for name; do
    once "$name" || { echo "this step needs the step $name, which has failed" | tee "$OUT/$STEP.blocked"; return 1; }
  done
}

# steps NAME...: runs steps one after the other, and shows their output. A step that has begun in
# the background is awaited.
steps() {
  local name
  for name; do
    printf '\n===== %s, after %d s\n' "$name" $SECONDS
    SHOW=1 once "$name"
    local status=$?
    [ -e "$OUT/$name.shown" ] || cat "$OUT/$name.log"
    [ $status = 0 ] || echo "===== $name FAILED"
  done
}

# meanwhile NICENESS NAME...: runs steps one after the other in the background. They get a
# process group, so that stop_background ends their children too.
meanwhile() {
  set -m
  (
    local self=$BASHPID
    renice -n "$1" -p $self >/dev/null
    [ "$1" = 0 ] || chrt --idle -p 0 $self # a server that wakes up then need not wait for a time slice
    for name in "${@:2}"; do once "$name"; done
  ) &
  set +m
}

stop_background() {
  local job
  for job in $(jobs -rp); do kill -- "-$job"; done
}

# report TIER: repeats what has failed, because a long log is cut when it is shown. Then it prints the
# time of each step. It succeeds if there were steps and all have passed.
report() {
  local name wall user system passed=0 failed=() table
  touch "$OUT/begun"
  table=$(printf '%-18s %-7s %7s %7s' step result 'wall s' 'CPU s')
  while read -r name; do
    local result=ok
    if [ "$(cat "$OUT/$name.status")" = 0 ]; then
      passed=$((passed + 1))
    else
      result=FAILED failed+=("$name")
      printf '\n===== %s FAILED:\n' "$name"
      grep -aE -m 8 -A 12 -e '--- FAIL|^panic:|^fatal error:|DATA RACE|^FAIL' "$OUT/$name.log" || tail -30 "$OUT/$name.log"
    fi
    read -r wall user system < <(tail -1 "$OUT/$name.time")
    table+=$(printf '\n%-18s %-7s %7d %7d' "$name" $result "$wall" $((user + system)))
  done <"$OUT/begun"
  printf '\n%s\n\nfailed: %s\ntime: %d min %d s\n' "$table" "${failed[*]:-none}" $((SECONDS / 60)) $((SECONDS % 60))
  printf '%s: %d passed, %d failed\n' "$1" $passed ${#failed[@]}
  [ ${#failed[@]} = 0 ] && [ $passed -gt 0 ]
}

# main [gate|full]: runs a tier with run_gate or run_full, and reports
main() {
  local tier=${1:-gate}
  [[ $# -le 1 && ($tier = gate || $tier = full) ]] || { echo "usage: .ci/run [gate|full]" >&2; exit 2; }
  check_steps || exit 2

  # go test answers Ctrl-C with a failure. That is no result of the step, and no other step may begin.
  trap 'exit 130' INT
  "run_$tier"
  wait
  report "$tier"
}
