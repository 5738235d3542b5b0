# shellcheck shell=sh
# ProcessTree.kill for the watchdog, with the constants of process-tree.ts. Starting Node.js instead
# would take longer on a board than the time that remains until the next holder may start.

# Lists are words with a space on both sides. They are split on purpose, with globbing off.
# shellcheck disable=SC2046,SC2086

has() { case $1 in *" $2 "*) return 0; esac; return 1; }

is_same() {
  read -r stat <"/proc/${1%:*}/stat" || return
  set -- "$1" ${stat##*") "}
  [ $# -lt 21 ] || [ "${1#*:}" = "${21}" ]
}

# grep reads /proc, because a shell reads one byte at a time.
read_table() {
  older=" $home " spared=' ' relays=' ' rows='' limits='' environs=''
  set +f; set -- /proc/[0-9]*/stat; set -f
  IFS='
'
  set -- $(grep -sH '' "$@")
  unset IFS
  for line do
    pid=${line#/proc/}; pid=${pid%%/*}
    set -- ${line##*") "}
    [ $# -ge 20 ] || continue
    if [ "${20}" -le "$since" ]; then has "$older" "$4" || older="$older$4 "; continue; fi
    case $line in
      *" (lock-watchdog) "*) spared="$spared$pid " ;;
      *" (sudo) "*) relays="$relays$pid " ;;
    esac
    rows="$rows $pid:${20},$2,$4,$3"
    limits="$limits /proc/$pid/limits" environs="$environs /proc/$pid/environ"
  done
  marked=$(grep -sl "^Max file locks  *$mark " /dev/null $limits
    grep -sl "PICKET_JOB_$mark=" /dev/null $environs)
}

is_member() {
  has "$known" "$1" || has "$pids" "$2" || has "$sessions" "$3" && return
  case $marked in *"/${1%:*}/"*) ;; *) return 1; esac
  [ "$3" = "$home" ] || { [ "$daemons" = kill ] && ! has "$older" "$3"; }
}

stop_more() {
  before=$members
  for row in $rows; do
    IFS=,; set -- $row; unset IFS
    if has "$members" "$1" || has "$spared" "$3" || ! is_member "$@"; then continue; fi
    members="$members$1 " pids="$pids${1%:*} "
    has "$older" "$3" || { sessions="$sessions$3 "; [ "$4" -le 1 ] || kill -s STOP -- "-$4"; }
    if is_same "$1"; then kill -s STOP "${1%:*}" || ! is_same "$1" || denied=yes; fi
  done
  [ "$members" != "$before" ]
}

# Takes the words of describeTree. If the command has used sudo to become another user, it repeats
# itself through sudo. That needs sudo without a password, as is usual without a terminal.
kill_tree() {
  set -f
  target=$1
  if [ $# -le 1 ]; then [ "${target:-0}" = 0 ] || kill -s KILL -- "$target"; return; fi
  mark=$2 since=$3 home=$4 daemons=$5 members=' ' pids=' ' sessions=' ' denied='' scans=0
  shift 5
  known=" $* "
  if [ -e "/proc/${target#-}" ] && ! is_same "$1"; then target=0; fi
  [ "$target" -ge 0 ] || sessions=" ${target#-} "
  [ "$target" = 0 ] || kill -s STOP -- "$target"
  while [ $((scans += 1)) -le 8 ]; do
    read_table
    stop_more || [ "$scans" = 1 ] || break
    while stop_more; do :; done
  done
  for id in $members; do
    pid=${id%:*}
    is_same "$id" || continue
    if [ "$denied" ] && has "$relays" "$pid"; then kill "$pid"; kill -s CONT "$pid"
    else kill -s KILL "$pid"; fi
  done
  [ "$denied" ] || [ "$target" = 0 ] || kill -s KILL -- "$target"
  [ "$denied" ] && [ "$KILL_SCRIPT" ] || return
  script=$KILL_SCRIPT
  KILL_SCRIPT='' sudo -n /bin/sh -c "export LC_ALL=C; $script"' kill_tree "$@"' picket-watchdog \
    "$target" "$mark" "$since" "$home" "$daemons" $known $members </dev/null
}
