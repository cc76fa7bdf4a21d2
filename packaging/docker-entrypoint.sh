#!/bin/sh
# The entry point of the drop-in image. It takes the arguments that the images of Redis and Valkey take.
set -eu

# Flags, or a configuration file, are meant for the server.
case ${1:--} in
  -* | *.conf) set -- redis-server "$@" ;;
esac

# The data is private, unless somebody has chosen a umask.
[ "$(umask)" != 0022 ] || umask 0077

case ${1##*/} in
  redis-server | valkey-server) ;;
  *) exec "$@" ;;
esac

# Valkey's image appends the words of this variable. The * of "--bind *" is no pattern.
set -f
# shellcheck disable=SC2086
set -- "$@" ${VALKEY_EXTRA_FLAGS:-}

# The user stays if the container names one, or if cap_drop forbids a change.
if [ "$(id -u)" != 0 ] || [ -n "${SKIP_DROP_PRIVS:-}" ] || ! su -s /bin/sh redis -c true 2>/dev/null; then
  exec "$@"
fi

# may FLAG FILE: asks test, as the user redis
may() { su -s /bin/sh -c 'test "$0" "$1"' -- redis "$1" "$2"; }

# is_data NAME: says whether an entry of the working directory is the server's
is_data() {
  case $1 in
    *.rdb | *.rdb.kept-* | *.aof | appendonlydir | IMPORT.tmp | IMPORT.done | shard-[0-9][0-9]) ;;
    snapshots | former | etcd) has_owner_of_store "$1" ;;
    README | LICENSE | *[!A-Z]*) return 1 ;;
    *) has_owner_of_store "$1" ;; # MANIFEST and the like
  esac
}
has_owner_of_store() { [ -n "$store_owner" ] && [ "$(stat -c %u "./$1")" = "$store_owner" ]; }

# Docker creates a bind mount for root, and other services may share the mount. Their files stay
# theirs, and so does their directory.
claim_data() {
  store_owner=$(stat -c %u shard-00 2>/dev/null) shared=
  set +f
  for name in *; do
    if is_data "$name"; then
      find "./$name" ! -user redis -exec chown -h redis {} +
    elif [ -e "$name" ]; then
      shared=yes
    fi
  done
  if ! may -w . && { [ -z "$shared" ] || [ "$(stat -c %u .)" = 0 ]; }; then
    chown redis .
  fi
}

# claim_configuration FILE: lets redis read a file of mode 600, and enter a folder that has no other
claim_configuration() {
  folder=$(dirname "$1")
  may -x "$folder" || [ "$(ls -A "$folder")" != "${1##*/}" ] || chown redis "$folder"
  may -r "$1" || chown redis "$1"
}

# chown fails on a read-only mount. That does no harm here: the server names a file that it can't use.
if [ -z "${SKIP_FIX_PERMS:-}" ]; then
  [ "$PWD" = / ] || claim_data || true
  [ ! -f "${2:-}" ] || claim_configuration "$2" || true
fi

# BusyBox's su does not fork, so the server gets the container's signals.
exec su -p -s /bin/sh -c 'exec "$0" "$@"' -- redis "$@"
