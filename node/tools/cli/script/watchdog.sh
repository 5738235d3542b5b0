# shellcheck shell=sh
# The process that watchdog.ts starts. KILL_SCRIPT has the text of kill-tree.sh.
#
# A POSIX shell cannot read with a timeout. So each message is two lines, written at once: the
# first wakes a subshell, which cancels the timer, and the second has the next timeout and the
# state of the process tree. Unless it receives "dismissed", the script kills the command on exit:
# when the timer expires or fails, the pipe closes, or the shell cannot fork.

trap '' HUP INT QUIT TERM USR1 USR2 PIPE
printf lock-watchdog >/proc/self/comm
eval "$KILL_SCRIPT"
reader='' tree=$1
trap 'kill -s KILL $reader; kill_tree $tree; wait' EXIT
sleep 0.001 || exit
exec 3<&0
echo ready
read -r _
while read -r seconds state; do
  if [ "$seconds" = dismissed ]; then trap - EXIT; exit; fi
  tree=$state
  sleep "$seconds" & timer=$!
  { read -r _ <&3; kill -s KILL "$timer"; } & reader=$!
  wait "$timer"
  [ $? -eq 137 ] || exit
  wait "$reader"
  reader=
done
