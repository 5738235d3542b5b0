#!/bin/sh
# The sensor loop: all that is left of the host agent on a board without a UPS, relay or supervisor.
# It records the output of vcgencmd, for which the server's sandbox has no device, and the hardware
# description, and it forwards SIGPWR. The launcher passes it the output of "picket sensor-plan".
# ShellCheck does not see that the plan is read into variables by name.
# shellcheck disable=SC2154,SC2229
set -u
# Loading a locale adds to what sleep and timeout cost.
export LC_ALL=C

INTERVAL_SECONDS=10
POLLS_PER_DESCRIPTION=360
WATCHDOG_USEC_MIN=30000000

for name in readings hardware lock node describer queries; do IFS= read -r "$name"; done <<END
$PICKET_SENSOR_PLAN
END

# shellcheck disable=SC2261 # The word after >& is a descriptor, not a file.
notify() {
  case ${PICKET_NOTIFY_FD-} in $$:*)
    printf %s "$1" 2>/dev/null >&"${PICKET_NOTIFY_FD#*:}" && return
  esac
  systemd-notify "$1"
}

# The prefix is the journal's priority.
log_error() {
  echo "${JOURNAL_STREAM:+<3>}$1" >&2
}

# The first line is the uptime. Each of the others has a query, its exit code and its output.
# shellcheck disable=SC2086 # Splits words on purpose.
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

# A command may hold the lock, and after a crash, another process may have taken its owner's id.
forward_power_failure() {
  read -r pid _ 2>/dev/null <"$lock" && grep -qszx server "/proc/$pid/cmdline" || return
  for descriptor in "/proc/$pid/fd"/*; do
    # shellcheck disable=SC3013 # dash and bash have -ef.
    [ "$descriptor" -ef "$lock" ] || continue
    kill -s PWR "$pid" && log_error 'notified the server of a power failure: SIGPWR'
    return
  done
}

# "systemctl kill" also signals each process that appears meanwhile, so grep must ignore the signal.
on_power_failure() {
  trap '' PWR
  forward_power_failure
  trap on_power_failure PWR
}

sleeper='' poller='' polls=0
trap on_power_failure PWR
trap 'exit 0' TERM INT
trap 'kill $sleeper 2>/dev/null; rm -f "$readings" "$hardware"' EXIT
trap '' HUP QUIT USR1 USR2
mkdir -p "${readings%/*}" && rm -f "$readings" "$hardware" || exit 1
[ "$WATCHDOG_USEC" -ge $WATCHDOG_USEC_MIN ] || notify WATCHDOG_USEC=$WATCHDOG_USEC_MIN
notify 'STATUS=Running the sensor loop: this board has no UPS, relay or supervisor'
notify READY=1
echo 'the sensor loop is up' >&2

# All work is done in the background, because a shell runs no trap while it waits for a command.
while :; do
  sleep $INTERVAL_SECONDS &
  sleeper=$!
  # A vcgencmd that hangs in the kernel cannot be killed. The server reports the missing readings.
  if ! kill -0 "$poller" 2>/dev/null; then
    [ -z "$poller" ] || wait "$poller" || [ $? -gt 128 ] || {
      log_error "cannot write $readings; free some space in its file system"
      exit 1
    }
    poll 2>/dev/null &
    poller=$!
  fi
  # Detached, because the shell remembers each job that it has not waited for.
  [ $polls != 0 ] || (describe &)
  polls=$(((polls + 1) % POLLS_PER_DESCRIPTION))
  # A trap interrupts the wait.
  while ! wait $sleeper && kill -0 $sleeper 2>/dev/null; do :; done
  notify WATCHDOG=1
done
