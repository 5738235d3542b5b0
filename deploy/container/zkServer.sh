#!/bin/bash
# The image's zkServer.sh. Before a start, it combines zoo.cfg and the properties in JVMFLAGS into
# the configuration in force, where `picket` and the health check also find it.
set -euf
IFS=$' \t\r\n'

RUN_DIR=${PICKET_RUN_DIR:-/run/picket}
BIN_DIR=${PICKET_BIN_DIR:-/usr/lib/picket/bin}
IN_FORCE=$RUN_DIR/zoo.cfg
# A uid that was given with --user has no name.
export USER=${USER:-zookeeper}

# ZooKeeper's users also set the flags in these files.
print_flags() { # DIR
  set +eu
  for file in "$1/zookeeper-env.sh" "$1/java.env"; do
    # shellcheck disable=SC1090
    [ -r "$file" ] && . "$file" > /dev/null
  done
  printf '%s' "$SERVER_JVMFLAGS $JVMFLAGS"
}

# Prints a line for each property that FILE does not set, and names the flags that have no effect.
print_additions() { # FILE
  local flag key value at ignored=() index=0
  # The official image serves the AdminServer on all addresses, or port 8080 could not be published.
  local keys=(admin.serverAddress) values=(0.0.0.0) flags=('')
  for flag in $(print_flags "$(dirname "$1")"); do
    # Only the name is ever printed, because the value may be a password.
    case $flag in
      -Dzookeeper.?*=* | -Djute.maxbuffer=* | -Dreadonlymode.enabled=* | -Dznode.container.?*=*)
        key=${flag#-D} key=${key#zookeeper.}
        ;;
      -Djava.security.auth.login.config=*) key=picket.sasl.jaasFile ;;
      -*) ignored+=("${flag%%=*}") && continue ;;
      *) ignored+=('(text after a blank)') && continue ;;
    esac
    key=${key%%=*} value=${flag#*=}
    [ "$key" != admin.serverAddress ] || unset 'keys[0]'
    keys+=("$key") values+=("${value//\\/\\\\}") flags+=("${flag%%=*}")
  done
  # As in ZooKeeper, the file takes precedence.
  local in_file
  mapfile -t in_file < <(picket setting "$1" "${keys[@]}")
  for at in "${!keys[@]}"; do
    if [ -z "${in_file[index++]:-}" ]; then
      echo "${keys[at]}=${values[at]}"
    elif [ -n "${flags[at]}" ]; then
      echo "picket: ignoring ${flags[at]} in JVMFLAGS, because $1 sets ${keys[at]}" >&2
    fi
  done
  [ ${#ignored[@]} -eq 0 ] ||
    echo "picket: ignoring these JVMFLAGS, because Picket has no JVM: ${ignored[*]}" >&2
}

put_in_force() { # FILE
  local additions
  additions=$(print_additions "$1")
  if [ -z "$additions" ]; then
    [ "$1" -ef "$IN_FORCE" ] || ln -sfn "$(realpath -s "$1")" "$IN_FORCE"
    return
  fi
  case $(od -An -N2 -tx1 "$1") in
    ' ff fe' | ' fe ff') iconv -f UTF-16 -t UTF-8 "$1" ;;
    *) cat "$1" ;;
  esac > "$IN_FORCE.new"
  printf '\n\n# The lines above are a copy of %s.\n%s\n' "$1" "$additions" >> "$IN_FORCE.new"
  mv -f "$IN_FORCE.new" "$IN_FORCE"
}

find_config() { # DIR NAME
  local file
  case $2 in
    */*) echo "$2" && return ;;
    ?*) echo "$1/$2" && return ;;
  esac
  # The entry point writes the last of these if the others are on a read-only root.
  for file in "$1/zoo.cfg" "${ZOO_CONF_DIR:-$1}/zoo.cfg" "$RUN_DIR/variables.cfg"; do
    [ -e "$file" ] && echo "$file" && return
  done
  echo "$1/zoo.cfg"
}

dir=${ZOOCFGDIR:-/conf}
if [ "${1:-}" = --config ] && [ $# -gt 1 ]; then
  dir=$2
  shift 2
fi
action=${1:-}
config=$(find_config "$dir" "${2:-}")
if [[ $action =~ ^(start|start-foreground|restart)$ ]]; then
  if [ -r "$config" ]; then
    put_in_force "$config"
    config=$IN_FORCE
  fi
elif [ $# -eq 1 ] && [ -e "$IN_FORCE" ]; then
  config=$IN_FORCE
fi
exec "$BIN_DIR/zkServer.sh" "$action" "$config"
