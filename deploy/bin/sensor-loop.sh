#!/bin/sh
# The sensor loop: all that is left of the host agent on a board without a UPS, relay or supervisor.
# It records the output of vcgencmd, for which the server's sandbox has no device, and the hardware
# description, and it forwards SIGPWR. The launcher passes it the output of "picket sensor-plan".
set -u

INTERVAL_SECONDS=10
POLLS_PER_DESCRIPTION=360
WATCHDOG_USEC_MIN=30000000

for name in readings hardware lock node describer queries; do IFS= read -r "$name"; done <<END
$PICKET_SENSOR_PLAN
END

notify() {
  [ -n "${NOTIFY_SOCKET-}" ] || return 0
  case ${PICKET_NOTIFY_FD-} in $$:*)
    printf %s "$1" 2>/dev/null >&"${PICKET_NOTIFY_FD#*:}" && return
  esac
  systemd-notify "$1"
}

# The first line is the uptime. Each of the others has a query, its exit code and its output.
poll() {
  set -f
  read -r record _ </proc/uptime
  IFS=,
  for query in $queries; do
    unset IFS
    output=$(timeout -s KILL 0.9 vcgencmd $query)
    code=$?
    set -- $output
    record="$record
$query:$code:$*"
  done
  printf '%s\n' "$record" >"$readings"
}

# Listing the disks hangs while a network file system is unreachable.
describe() {
  facts=$(timeout -s KILL 120 "$node" "$describer") && printf %s "$facts" >"$hardware"
}

# After a crash, the lock file names a process id that another process may have taken.
forward_power_failure() {
  read -r pid _ 2>/dev/null <"$lock" || return
  for descriptor in "/proc/$pid/fd"/*; do
    [ "$descriptor" -ef "$lock" ] || continue
    kill -s PWR "$pid" && echo 'notified the server of a power failure: SIGPWR' >&2
    return
  done
}

sleeper=
trap forward_power_failure PWR
trap 'kill $sleeper 2>/dev/null; rm -f "$readings" "$hardware"; exit 0' TERM INT
trap '' QUIT USR1 USR2
[ -t 2 ] || trap '' HUP
mkdir -p "${readings%/*}" && rm -f "$readings" "$hardware" || exit 1
[ "${WATCHDOG_USEC:-$WATCHDOG_USEC_MIN}" -ge $WATCHDOG_USEC_MIN ] ||
  notify WATCHDOG_USEC=$WATCHDOG_USEC_MIN
notify 'STATUS=Running the sensor loop: this board has no UPS, relay or supervisor'
notify READY=1
echo 'the sensor loop is up' >&2

polls=0
while :; do
  # All work is done in the background, because a shell runs no trap while it waits for a command.
  sleep $INTERVAL_SECONDS &
  sleeper=$!
  poll 2>/dev/null &
  poller=$!
  # Detached, because the shell remembers each job that it has not waited for.
  [ $polls != 0 ] || (describe &)
  polls=$(((polls + 1) % POLLS_PER_DESCRIPTION))
  for child in $poller $sleeper; do
    # A trap interrupts the wait.
    while ! wait $child && kill -0 $child 2>/dev/null; do :; done
  done
  notify WATCHDOG=1
done
