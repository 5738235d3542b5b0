#!/bin/sh
# Starts Picket. Paths are relative to this file, so that it also works in a package that is only
# unpacked (dpkg-deb -x).
# "A && B || exec" is intended, and the single quotes enclose Perl.
# shellcheck disable=SC2015,SC2016
self=$(readlink -f "$0")
home=${self%/bin/*}
node=$home/bin/node
# The package for armhf brings no Node.js and depends on Debian's.
[ -e "$node" ] || node=/usr/bin/node
main=$home/dist/node/cli/main.js
case ${1-} in server | host) ;; *) exec "$node" "$main" "$@" ;; esac

# glibc gives each of V8's threads its own arena, and each keeps megabytes after a compilation.
export MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-1}"
plan=
if [ "$1 ${2-}" = 'host --watch' ]; then
  # Maps larger blocks singly, so that they are returned; that would slow a server.
  export MALLOC_MMAP_THRESHOLD_=32768
  # Without systemd's watchdog, only the full agent ends a hung server. It also reports any error.
  if [ -n "${WATCHDOG_USEC-}" ]; then
    plan=$(shift 2 && exec "$node" "$main" sensor-plan "$@" 2>/dev/null) || plan=
  fi
fi
case $plan in
  /*) export PICKET_SENSOR_PLAN="$plan" && set -- /bin/sh "$home/bin/sensor-loop.sh" ;;
  *) set -- "$node" "$main" "$@" ;;
esac

# Perl makes the system calls that Node.js cannot, and then replaces itself with the program.
prelude=
# With 16 KB pages, a transparent huge page has 32 MiB, and V8's first compiled function occupies a
# whole one. Only prctl(PR_SET_THP_DISABLE) opts out, which systemd cannot call either. It is system
# call 167 on arm64. Other commands skip it, since users' programs would inherit it.
huge=/sys/kernel/mm/transparent_hugepage/hpage_pmd_size
[ -r $huge ] && read -r bytes <$huge && [ "$bytes" -gt 2097152 ] &&
  prelude='syscall 167, 41, 1, 0, 0, 0;'
# Connects a non-blocking datagram socket to systemd, which saves a process for each notification.
# The numbers are AF_UNIX and SOCK_DGRAM | SOCK_NONBLOCK. Descriptors up to $^F survive the exec.
[ -z "${NOTIFY_SOCKET-}" ] || prelude=$prelude'
  $^F = 9;
  socket S, 1, 2 | 04000, 0 and fileno(S) <= $^F
    and connect S, pack("S", 1) . $ENV{NOTIFY_SOCKET} =~ s/^@/\0/r
    and $ENV{PICKET_NOTIFY_FD} = "$$:" . fileno S or close S;'
[ -n "$prelude" ] && [ -x /usr/bin/perl ] || exec "$@"
exec env PERL_BADLANG=0 /usr/bin/perl -e "$prelude"' exec @ARGV; die "$ARGV[0]: $!\n"' "$@"
