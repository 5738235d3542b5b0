#!/bin/sh
# Starts Picket. Paths are relative to this file, so that it also works in a package that is only
# unpacked (dpkg-deb -x).
self=$(readlink -f "$0")
home=${self%/bin/*}
node=$home/bin/node
# The package for armhf brings no Node.js and depends on Debian's.
[ -e "$node" ] || node=/usr/bin/node
# glibc gives each of V8's threads its own arena, and each keeps megabytes after a compilation. The
# host agent also maps larger blocks singly, so that they are returned; that would slow a server.
case ${1-} in server | host) export MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-1}" ;; esac
[ "${1-} ${2-}" != 'host --watch' ] || export MALLOC_MMAP_THRESHOLD_=32768
# With 16 KB pages, a transparent huge page has 32 MiB, and V8's first compiled function occupies a
# whole one. Only prctl(PR_SET_THP_DISABLE) opts out, which neither Node.js nor systemd can call.
# It is system call 167 on arm64. Other commands skip it, since users' programs would inherit it.
opt_out=
huge=/sys/kernel/mm/transparent_hugepage/hpage_pmd_size
case ${1-} in server | host)
  [ -r $huge ] && read -r bytes <$huge && [ "$bytes" -gt 2097152 ] && [ -x /usr/bin/perl ] &&
    opt_out='syscall 167, 41, 1, 0, 0, 0; exec @ARGV; die "$ARGV[0]: $!\n"'
esac
exec ${opt_out:+env PERL_BADLANG=0 /usr/bin/perl -e "$opt_out"} \
  "$node" "$home/dist/node/cli/main.js" "$@"
