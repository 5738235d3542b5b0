#!/bin/sh
# Starts Picket. Paths are relative to this file, so that it also works in a package that is only
# unpacked (dpkg-deb -x).
self=$(readlink -f "$0")
home=${self%/bin/*}
node=$home/bin/node
# The package for armhf brings no Node.js and depends on Debian's.
[ -e "$node" ] || node=/usr/bin/node
exec "$node" "$home/dist/node/cli/main.js" "$@"
