# For the commands of a page: where they run, and how their output is compared with the page.
set -eE
export ON_PAGE=1
cd /srv/kevy
exec 3>&1
trap 'echo "failed: $BASH_COMMAND (line $LINENO of $0)" >&3; cat /tmp/printed /tmp/errors >&3' ERR

# shown: compares what the last block has printed with the standard input, except for long numbers
shown() {
  diff <(sed -E 's/[0-9]{4,}/N/g' /tmp/printed) <(sed -E 's/[0-9]{4,}/N/g')
}

# archived: waits until the archive of the running server has everything
archived() {
  export REDISCLI_AUTH=$KEVY_REQUIREPASS
  for _ in $(seq 100); do
    redis-cli INFO persistence | tr -d '\r' >/tmp/info
    grep -qx archive_status:ok /tmp/info && grep -qx archive_lag_sec:0 /tmp/info && return
    sleep 0.2
  done
  grep archive /tmp/info >&2
  return 1
}
