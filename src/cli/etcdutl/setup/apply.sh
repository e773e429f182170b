#!/bin/sh
# Runs "etcdutl apply" for this directory. "etcdutl setup" overwrites this file.
# Usage: sh apply.sh [--dry-run] [--package FILE] [--user SSH_USER] [--timeout SECONDS] [STEP NAME=ADDRESS...]
set -eu
etcdutl apply --help >/dev/null 2>&1 || {
  echo "Error: this directory needs etcdutl of etcd-ts 0.10.0 or later in PATH. To use an earlier one, run its etcdutl setup for this directory first" >&2
  exit 1
}

# Succeeds for a flag of "etcdutl apply" and for its value. All else is the step, including the flags of a restore.
open_flag=
is_own() {
  [ -z "$open_flag" ] || { open_flag=; return 0; }
  case $1 in
  --package | --user | --timeout) open_flag=$1 ;;
  *) case ${1%%=*} in --package | --user | --timeout | --dry-run | --overwrite | --accept-new-hosts | --help | -h) ;; *) return 1 ;; esac ;;
  esac
}

left=$#
for word; do
  if is_own "$word"; then set -- "$@" "$word"; fi
done
[ -z "$open_flag" ] || { echo "Error: $open_flag needs a value" >&2; exit 2; }
set -- "$@" --
while [ "$left" -gt 0 ]; do
  is_own "$1" || [ "$1" = -- ] || set -- "$@" "$1"
  shift
  left=$((left - 1))
done
exec etcdutl apply --dir "$(dirname "$0")" "$@"
