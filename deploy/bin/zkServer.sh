#!/usr/bin/env bash
# Starts and stops a Picket peer as ZooKeeper's zkServer.sh does a ZooKeeper server, with its
# arguments, lines and exit codes, so that whatever calls it goes on working.
#
#   zkServer.sh [--config DIR] {start|start-foreground|stop|version|restart|status|print-cmd} [CFG]
#
# CFG is a path, or a name in DIR (default: ZOOCFGDIR, /etc/picket or ../conf); without it, zoo.cfg.
# Environment: ZOOCFGDIR, ZOO_LOG_DIR (default: /var/log/picket where it can be written, else
# dataDir), ZOOPIDFILE (default: zookeeper_server.pid in dataDir), PICKET_NODE (default: node).
set -u
# Tutorials type `sh zkServer.sh`, and Debian's sh is not bash.
[ -n "${BASH_VERSION:-}" ] || exec bash "$0" "$@"

BINDIR=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
# shellcheck source=deploy/bin/zkEnv.sh
. "$BINDIR/zkEnv.sh"

# The ZooKeeper release whose protocol is spoken, as in the answer to srvr.
ZOOKEEPER_VERSION=3.9.5
# What a start or a stop may take, in tenths of a second.
START_TENTHS=100
STOP_TENTHS=150

usage() {
  local actions='start|start-foreground|stop|version|restart|status|print-cmd'
  echo "Usage: $0 [--config <conf-dir>] {$actions}" >&2
}

# The value of a key, as the peer reads it.
value_of() { # KEY FILE
  "${PICKET[@]}" setting "$2" "$1"
}

# The folder conf beside bin, as in ZooKeeper: beside a link to this script, or beside the script.
# A zoo.cfg in /etc/picket comes first, because a peer may have been started from it.
default_folder() { # NAME
  local conf
  for conf in "$(cd "$(dirname "$0")" > /dev/null && pwd)/../conf" "$BINDIR/../conf"; do
    [ -d "$conf" ] || continue
    if [ ! -e "/etc/picket/$1" ]; then
      echo "$conf"
      return
    elif [ -e "$conf/$1" ] && ! [ "$conf/$1" -ef "/etc/picket/$1" ]; then
      echo "/etc/picket/$1 takes precedence over $conf/$1; to override, use --config $conf" >&2
      break
    fi
  done
  echo /etc/picket
}

find_config() { # NAME: sets ZOOCFG
  local name=${1:-zoo.cfg} dir
  dir=${ZOOCFGDIR:-$(default_folder "$name")}
  case $name in
    */*) ZOOCFG=$name ;;
    *) if [ -e "$dir/$name" ] || [ ! -e "$name" ]; then ZOOCFG=$dir/$name; else ZOOCFG=$name; fi ;;
  esac
  echo "Using config: $ZOOCFG" >&2
  if [ ! -r "$ZOOCFG" ]; then
    echo "$ZOOCFG cannot be read; specify an existing zoo.cfg" >&2
    [ -e "$ZOOCFG.txt" ] && echo "found $ZOOCFG.txt: rename it" >&2
    exit 1
  fi
}

# ZooKeeper's users turn on logins and TLS with Java properties. Values may be passwords.
warn_of_java_properties() {
  local flags flag key
  flags=$(
    cat - "$(dirname "$ZOOCFG")"/{zookeeper-env.sh,java.env} 2> /dev/null \
      <<< "${SERVER_JVMFLAGS:-} ${JVMFLAGS:-}" | grep -vE '^ *(#|(export )?CLIENT_)' |
      grep -oE -- '-D(zookeeper\.[[:alnum:]._]+|java\.security\.auth\.login\.config)' |
      grep -iE 'auth|ssl|sasl|secure|super' | sort -u
  )
  for flag in $flags; do
    key=${flag#-Dzookeeper.}
    [ "$key" != "$flag" ] || key=picket.sasl.jaasFile
    [ -n "$(value_of "$key" "$ZOOCFG")" ] || echo "$flag has no effect; set $key in $ZOOCFG" >&2
  done
}

read_config() { # sets DATADIR, PORT, ADDRESS, SECURE_PORT and SECURE_ADDRESS
  local values
  values=$("${PICKET[@]}" setting "$ZOOCFG" dataDir clientPort clientPortAddress \
    secureClientPort secureClientPortAddress) || exit 1
  {
    IFS= read -r DATADIR
    read -r PORT
    read -r ADDRESS
    read -r SECURE_PORT
    read -r SECURE_ADDRESS
  } <<< "$values"
}

# Where process id and output are kept.
find_files() { # sets LOCK, ZOOPIDFILE and OUT
  local user=${USER:-$(id -un)} host=${HOSTNAME:-$(uname -n)} log_dir=${ZOO_LOG_DIR:-}
  if [ -z "${ZOOPIDFILE:-}" ]; then
    if [ -z "$DATADIR" ]; then
      echo "dataDir is not set in $ZOOCFG" >&2
      "${PICKET[@]}" check "$ZOOCFG" >&2
      exit 1
    fi
    mkdir -p "$DATADIR" || exit 1
    ZOOPIDFILE=$DATADIR/zookeeper_server.pid
  else
    mkdir -p "$(dirname "$ZOOPIDFILE")" || exit 1
  fi
  LOCK=$DATADIR/picket.flock
  if [ -z "$log_dir" ]; then
    if [ -w /var/log/picket ]; then log_dir=/var/log/picket; else log_dir=$DATADIR; fi
  fi
  OUT=$log_dir/zookeeper-$user-server-$host.out
}

# True for the peer that uses this dataDir: it has the lock file open. A pid alone says nothing, for
# after a reboot, or in another container, it is somebody else's.
is_peer() { # PID
  local file
  kill -0 "$1" 2> /dev/null || return 1
  if [ ! -d /proc/self/fd ]; then
    case $(ps -p "$1" -o args= 2> /dev/null) in *" server $ZOOCFG") return 0 ;; *) return 1 ;; esac
  fi
  for file in "/proc/$1/fd/"*; do
    [ "$file" -ef "$LOCK" ] && return 0
  done
  return 1
}

# Who uses this dataDir, whoever started it; false when nobody does. Has the lock for a moment, which
# is refused while a peer has it.
owner() { # sets OWNER
  [ -r "$LOCK" ] && command -v flock > /dev/null || return 1
  flock -s -n 9 9< "$LOCK"
  [ $? -eq 1 ] || return 1
  read -r OWNER _ < "$LOCK"
  if [[ $OWNER =~ ^[0-9]+$ ]] && is_peer "$OWNER"; then
    OWNER="process $OWNER"
  else
    OWNER='a process of another user, container or board'
  fi
}

# Two starts at once would overwrite each other's pid file: the second waits until the first is done.
# The lock is on the folder of that file, and ends with this script.
take_turn() {
  command -v flock > /dev/null || return 0
  exec 8< "$(dirname "$ZOOPIDFILE")" && flock -w $(((START_TENTHS + STOP_TENTHS) / 10)) 8
}

read_pid() {
  [ -f "$ZOOPIDFILE" ] && cat "$ZOOPIDFILE"
}

# Prints the warnings about addresses that the server would wait for, given `picket check --json`.
address_warnings() {
  sed -En '/"code": "address-unavailable"/,/"text":/s/^ *"text": "(.*)",?$/warning: \1/p' |
    sed -E 's/\\(["\\])/\1/g'
}

start() {
  local pid tenth findings warnings
  printf 'Starting zookeeper ... '
  pid=$(read_pid)
  if [ -n "$pid" ] && is_peer "$pid"; then
    echo "already running as process $pid."
    exit 1
  fi
  if owner; then
    echo "already running as $OWNER."
    exit 1
  fi
  # Every mistake in the file, where it is seen.
  if findings=$("${PICKET[@]}" check --json "$ZOOCFG" 2> /dev/null); then
    warnings=$(address_warnings <<< "$findings")
  else
    echo FAILED TO START
    "${PICKET[@]}" check "$ZOOCFG" >&2
    exit 1
  fi
  mkdir -p "$(dirname "$OUT")" || exit 1
  # Emptied here: the peer's own shell may do it only after the first look for its line below.
  : > "$OUT" || exit 1
  # A run under sudo may have left a pid file that this user can remove but not overwrite.
  [ -w "$ZOOPIDFILE" ] || rm -f "$ZOOPIDFILE"
  # A process group of its own keeps Ctrl-C in the calling script from stopping the server: unlike
  # a JVM, Node.js does not keep the ignored SIGINT of a background job.
  set -m
  nohup "${PICKET[@]}" server "$ZOOCFG" >> "$OUT" 2>&1 < /dev/null 8<&- &
  pid=$!
  set +m
  if ! printf '%s' "$pid" > "$ZOOPIDFILE"; then
    echo FAILED TO WRITE PID
    kill "$pid"
    exit 1
  fi
  for ((tenth = 0; tenth < START_TENTHS; tenth += 1)); do
    kill -0 "$pid" 2> /dev/null || break
    grep -qs 'picket is up' "$OUT" && break
    sleep 0.1
  done
  if kill -0 "$pid" 2> /dev/null; then
    echo STARTED
    [ -z "$warnings" ] || echo "$warnings" >&2
    return 0
  fi
  rm -f "$ZOOPIDFILE"
  echo FAILED TO START
  echo "last lines of $OUT:" >&2
  tail -n 5 "$OUT" >&2
  exit 1
}

stop() {
  local pid tenth
  printf 'Stopping zookeeper ... '
  pid=$(read_pid)
  if [ -z "$pid" ]; then
    echo "no zookeeper to stop (could not find file $ZOOPIDFILE)"
    if owner; then echo "$OWNER uses $DATADIR; this script did not start it" >&2; fi
    return
  fi
  if ! is_peer "$pid"; then
    if owner; then
      echo "cannot stop it from here: $OWNER uses $DATADIR, not process $pid"
      exit 1
    fi
    rm -f "$ZOOPIDFILE"
    echo "no zookeeper to stop (process $pid is not running)"
    return
  fi
  kill "$pid"
  for ((tenth = 0; tenth < STOP_TENTHS; tenth += 1)); do
    is_peer "$pid" || break
    sleep 0.1
  done
  if is_peer "$pid"; then
    echo "process $pid did not exit"
    exit 1
  fi
  rm -f "$ZOOPIDFILE"
  echo STOPPED
}

# The client port of this server's own line, `server.N=...;[address:]port`.
port_of_own_line() {
  local myid file line
  # Without the byte-order mark, the zeros of UTF-16 and blanks that an editor may have added.
  myid=$(LC_ALL=C tr -cd '[:graph:]\n' 2> /dev/null < "$DATADIR/myid" | grep -m 1 '^[^#]')
  if ! [[ $myid =~ ^[0-9]+$ ]]; then
    echo "myid could not be determined, will not able to locate clientPort in the server configs."
    return
  fi
  line=$(value_of "server.$myid" "$ZOOCFG")
  if [[ $line != *';'* ]]; then
    file=$(value_of dynamicConfigFile "$ZOOCFG")
    if [ -n "$file" ]; then
      echo "Client port not found in static config file. Looking in dynamic config file."
      line=$(value_of "server.$myid" "$file")
    fi
  fi
  if [[ $line != *';'* ]]; then
    echo "Client port not found in the server configs"
    return
  fi
  line=${line##*;}
  PORT=${line##*:}
  if [[ $line == *:* ]]; then
    ADDRESS=${line%:*}
    ADDRESS=${ADDRESS#[}
    ADDRESS=${ADDRESS%]}
  fi
}

srvr() { # ADDRESS PORT: the answer, or nothing
  local line
  exec 3<> "/dev/tcp/$1/$2" || return
  printf srvr >&3
  while IFS= read -r -t 5 line <&3; do echo "$line"; done
}

# Uses the certificate in CLIENT_JVMFLAGS, as ZooKeeper does, or else the server's own.
secure_srvr() { # ADDRESS PORT: the answer, or the reason why there is none
  local host=$1
  [[ $host == *:* && $host != \[* ]] && host="[$host]"
  "${PICKET[@]}" 4lw srvr --config "$ZOOCFG" --server "$host:$2" 2>&1
}

status() {
  local answer mode ask=srvr ssl=false
  ADDRESS=${ADDRESS:-localhost}
  if ! [[ $PORT =~ ^0*[1-9][0-9]*$ ]]; then
    PORT=
    port_of_own_line
  fi
  if [ -z "$PORT" ] && [[ $SECURE_PORT =~ ^[0-9]+$ ]]; then
    echo "Client port not found. Looking for secureClientPort in the static config."
    PORT=$SECURE_PORT ADDRESS=${SECURE_ADDRESS:-localhost} ask=secure_srvr ssl=true
    case $ADDRESS in 0.0.0.0 | ::) ADDRESS=localhost ;; esac
  fi
  if [ -z "$PORT" ]; then
    echo "Unable to find either secure or unsecure client port in any configs. Terminating."
    exit 1
  fi
  echo "Client port found: $PORT. Client address: $ADDRESS. Client SSL: $ssl."
  answer=$( ("$ask" "$ADDRESS" "$PORT") 2> /dev/null | LC_ALL=C tr -cd '[:print:]\n')
  mode=$(grep '^Mode:' <<< "$answer")
  if [ -z "$mode" ]; then
    echo "Error contacting service. It is probably not running."
    if [ -n "$answer" ]; then
      echo "$answer" >&2
    elif owner; then
      echo "$OWNER uses $DATADIR; it may still be starting: see $OUT" >&2
    fi
    exit 1
  fi
  echo "$mode"
}

# Slides and word processors turn -- into a long dash.
if [[ ${1:-} =~ ^(--|-?(–|—|−)+-?)config$ ]] && [ $# -gt 1 ]; then
  ZOOCFGDIR=$2
  shift 2
fi
action=${1:-}
case $action in
  start | start-foreground | stop | restart | status | print-cmd | version) ;;
  *)
    usage
    exit 2
    ;;
esac
find_picket "$BINDIR"
if [ "$action" = version ]; then
  version=$("${PICKET[@]}" --version) || exit 1
  echo "Picket, version $ZOOKEEPER_VERSION-picket-$version"
  exit 0
fi
find_config "${2:-}"
read_config
find_files
case $action in *start*) warn_of_java_properties ;; esac
case $action in start | stop | restart) take_turn ;; esac
case $action in
  start) start ;;
  start-foreground)
    if [ -n "${ZOO_NOEXEC:-}" ]; then
      "${PICKET[@]}" server "$ZOOCFG"
    else
      exec "${PICKET[@]}" server "$ZOOCFG"
    fi
    ;;
  stop) stop ;;
  restart)
    stop
    start
    ;;
  status) status ;;
  print-cmd)
    printf '"%s" ' "${PICKET[@]}"
    echo "server \"$ZOOCFG\" > \"$OUT\" 2>&1 < /dev/null"
    ;;
esac
