#!/bin/sh
# Runs "etcdutl apply" for this directory. "etcdutl setup" overwrites this file.
# Usage: sh apply.sh [--dry-run] [--package FILE] [--user SSH_USER] [--timeout SECONDS] [STEP NAME=ADDRESS...]
set -eu
etcdutl apply --help >/dev/null 2>&1 || {
  echo "Error: this directory needs etcdutl of etcd-ts 0.10.0 or later in PATH" >&2
  exit 1
}

# Whatever follows the flags is the step, including the flags of a restore.
left=$#
while [ "$left" -gt 0 ]; do
  case $left$1 in
  1--package | 1--user | 1--timeout) break ;;
  *--package | *--user | *--timeout) set -- "$@" "$1"; shift; left=$((left - 1)) ;;
  *--dry-run | *--overwrite | *--accept-new-hosts) ;;
  *) break ;;
  esac
  set -- "$@" "$1"; shift; left=$((left - 1))
done
set -- "$@" --
while [ "$left" -gt 0 ]; do set -- "$@" "$1"; shift; left=$((left - 1)); done
exec etcdutl apply --dir "$(dirname "$0")" "$@"
