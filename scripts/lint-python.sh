#!/usr/bin/env bash
# Lints Python files with ruff and type-checks those outside test/ with mypy. Without arguments it
# checks every file in the checkout that python-exempt.txt does not list.
set -euo pipefail
cd "$(dirname "$0")/.."

RUFF=0.17.8
MYPY=2.5.0
# For its types, which the manual's example uses.
PAHO=2.2.0
tools=$(realpath node_modules)/.cache/picket/ruff-$RUFF-mypy-$MYPY-paho-$PAHO

files=("$@")
if [ $# -eq 0 ]; then
  mapfile -t files < <(git ls-files -co --exclude-standard '*.py' | grep -vxFf scripts/python-exempt.txt)
fi
[ ${#files[@]} -gt 0 ] || exit 0

if [ ! -x "$tools/bin/mypy" ]; then
  python3 -m venv "$tools"
  "$tools/bin/pip" install --quiet --disable-pip-version-check "ruff==$RUFF" "mypy==$MYPY" \
    "paho-mqtt==$PAHO"
fi

"$tools/bin/ruff" check --isolated --no-cache --line-length 100 --select E,F,W,B "${files[@]}"
mapfile -t sources < <(printf '%s\n' "${files[@]}" | grep -v '^test/')
[ ${#sources[@]} -gt 0 ] || exit 0
# Errors in imported files are not reported, because those may be exempt.
"$tools/bin/mypy" --cache-dir /dev/null --strict --allow-untyped-calls --allow-subclassing-any \
  --explicit-package-bases --follow-imports silent --ignore-missing-imports "${sources[@]}"
