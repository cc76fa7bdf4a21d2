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

# Docker creates a bind mount for root. chown fails for a read-only file among the data, which does
# no harm: the server names a file that it can't use.
if [ -z "${SKIP_FIX_PERMS:-}" ] && [ "$PWD" != / ]; then
  find . ! -user redis -exec chown -h redis {} + || true
fi

# BusyBox's su does not fork, so the server gets the container's signals.
exec su -p -s /bin/sh -c 'exec "$0" "$@"' -- redis "$@"
