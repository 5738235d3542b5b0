#!/bin/sh
# Spaces out the automatic restarts of a service that keeps failing, because each start writes to
# the card. systemd 252 has no RestartSteps, and that setting would not forget old failures either.
#
#   restart-backoff.sh start UNIT       ExecStartPre: waits until the next start is due
#   restart-backoff.sh stopped UNIT     ExecStopPost: saves the exit status, which a start resets
#   restart-backoff.sh retry UNIT       starts UNIT until systemd can set it up
#   restart-backoff.sh container FILE   as start; the server deletes FILE when it stops on request
set -u

# The longest time between two starts. A run of this length also ends a series of failures.
GAP_SECONDS_MAX=300
PROMPT_RESTARTS=2
STATE_DIR=/run/picket-restarts

read_clock() {
  read -r now _ </proc/uptime
  now=${now%.*}
}

# systemd counts only its own restarts, and "systemctl reset-failed" sets the count to 0.
count_restarts() {
  [ -z "$unit" ] || systemctl show --value -p NRestarts "$unit"
}

announce() { # SECONDS
  text="$failures failures in a row; the next start is in $1 s. To start now"
  [ -n "$unit" ] || { echo "picket: $text, stop and start the container" >&2 && return; }
  text="$text: sudo systemctl restart ${unit%.service}"
  echo "$text"
  last=$(sed -n 's/^StatusText=\(Exited.*\)/\1. /p' "$record.exit")
  systemd-notify "STATUS=$last$text" "EXTEND_TIMEOUT_USEC=$(($1 + 60))000000"
}

await_start() {
  restarts=$(count_restarts)
  read_clock
  failures=0 started=0 counted=0
  if grep -Eqsx '(0|[1-9][0-9]*)( (0|[1-9][0-9]*)){2}' "$record"; then
    read -r failures started counted <"$record"
    failures=$((failures + 1))
  fi
  # Somebody asked for this start.
  [ -z "$unit" ] || [ "$restarts" = $((counted + 1)) ] || failures=0
  # A container's record can be from before a reboot.
  [ "$started" -le "$now" ] && [ $((now - started)) -lt $GAP_SECONDS_MAX ] || failures=0
  gap=$((failures <= PROMPT_RESTARTS ? 0 : failures > 8 ? GAP_SECONDS_MAX : 1 << failures))
  if [ $gap -gt 0 ] && [ $((started + gap)) -gt "$now" ]; then
    announce $((started + gap - now))
    while [ $((started + gap)) -gt "$now" ]; do
      sleep 2
      [ "$(count_restarts)" = "$restarts" ] || { restarts=0 failures=0 gap=0; }
      read_clock
    done
  fi
  # In a container, another user may own the old file.
  rm -f "$record"
  echo "$failures $now ${restarts:-0}" >"$record"
}

# The exit codes are systemd's own, as in the units' RestartPreventExitStatus.
has_failed_setup() {
  systemctl --quiet is-failed "$unit" &&
    systemctl show --value -p ExecMainStatus "$unit" | grep -Eqx '216|217|226|233|238'
}

retry() {
  gap=2
  while has_failed_setup && sleep $gap && has_failed_setup; do
    systemctl start "$unit" 2>/dev/null
    gap=$((2 * gap < GAP_SECONDS_MAX ? 2 * gap : GAP_SECONDS_MAX))
  done
}

if [ "$1" = container ]; then
  unit='' record=$2
else
  unit=$2 record=$STATE_DIR/$2
  mkdir -p $STATE_DIR
fi
if [ "$1" = retry ]; then
  retry
elif [ "$1" != stopped ]; then
  trap 'rm -f "$record"; exit 0' TERM INT
  await_start
elif [ "$SERVICE_RESULT" != success ] || [ "${EXIT_STATUS-}" = 26 ]; then
  systemctl show -p ExecMainCode,ExecMainStatus,Result,StatusText "$unit" >"$record.exit"
fi
