// admin/remote.sh, the part of apply.sh that runs on a machine. apply.sh sends it with each call, together with
// the machine's directory. Every file is installed by that directory's install.sh, so its checks always apply.

import { SHARED_FUNCTIONS } from "./install-script.js";

export const REMOTE_SCRIPT = String.raw`#!/bin/sh
# apply.sh runs this as root, beside a temporary copy of the machine's files.
# Usage: sh remote.sh ADDRESS TOKEN TIMEOUT PACKAGE COMMAND [ARGUMENT...]
set -euf
host=$1 token=$2 timeout=$3 deb=$4 command=$5
shift 5
here=$(dirname "$0")
${SHARED_FUNCTIONS}
# The data directories are those of the installed settings, or else of the new ones.
[ -s $SETTINGS ] && current=$SETTINGS || current=$here/etcd.env
name=$(setting ETCD_NAME "$here/etcd.env")
CAS="ca.pem ca.peer.pem"
OWN="$name.key $name.pem $name.peer.key $name.peer.pem"
IN_TRANSIT="# These settings apply until the cluster has the new address."

install_files() { output=$(sh "$here/install.sh" "$@"); }
installed_host() { host_in ETCD_INITIAL_ADVERTISE_PEER_URLS $SETTINGS; }
installed_urls() { setting ETCD_INITIAL_ADVERTISE_PEER_URLS $SETTINGS | tr -d ' ' | tr , '\n'; }
is_installed() { [ "$(setting ETCD_INITIAL_CLUSTER_TOKEN $SETTINGS)" = "$token" ]; }
differs() { for file; do cmp -s "$here/$file" "$(target "$file")" || return 0; done; return 1; }
is_running() { is_installed && [ "$(setting ETCD_NAME $SETTINGS)" = "$name" ] && [ "$(main_pid)" != 0 ]; }
is_alone() { ! setting ETCD_INITIAL_CLUSTER $SETTINGS | tr , '\n' | grep -qv "^$name="; }
is_in_transit() { grep -qsxF "$IN_TRANSIT" $SETTINGS; }
is_standby() { [ "$(setting ETCD_INITIAL_CLUSTER_STATE $SETTINGS)" = existing ] && [ -z "$(setting ETCD_AUTO_JOIN $SETTINGS)" ]; }

# Succeeds if the process is older than its settings or its executable.
needs_restart() {
  pid=$(main_pid)
  [ "$pid" != 0 ] && { grep -qsx "$pid" $OUTDATED || readlink "/proc/$pid/exe" | grep -q ' (deleted)$'; }
}

needs_package() {
  [ -n "$deb" ] || return 1
  version=$(dpkg-deb --field "$deb" Version) || fail "--package is not a Debian package, or the step check has not copied it"
  [ "$(dpkg-query --status etcd-ts 2>/dev/null | grep -cxF -e 'Status: install ok installed' -e "Version: $version")" != 2 ]
}

# The package restarts a member that is enabled. Only apt-get installs its dependencies.
install_package() {
  needs_package || return 0
  command -v etcdutl >/dev/null && installer="dpkg --install" || installer="apt-get install -y"
  output=$(DEBIAN_FRONTEND=noninteractive timeout "$timeout" $installer "$deb" 2>&1 9>&-) ||
    fail "cannot install the package within $timeout seconds: $output"
}

restart_if_needed() { if needs_restart; then systemctl restart --no-block etcd; fi; }

await_start() {
  for attempt in 1 2 3; do
    timeout "$timeout" systemctl start etcd 2>/dev/null && return || [ $? != 124 ] || break
  done
  journalctl --unit etcd --lines 10 --output cat --no-pager >&2
  fail "etcd has not become ready. Its last log lines are above"
}

set_aside() {
  [ -d "$1" ] && ls -A "$1" | grep -qv -e '^removed-' -e '^lost+found$' || return 0
  if [ -L "$1" ] || mountpoint -q "$1"; then aside=$1/removed; else aside=$(dirname "$1")/$(basename "$1").removed; fi
  aside=$aside-$(date -u +%Y%m%dT%H%M%SZ)
  mkdir -m 0700 "$aside"
  find "$1/" -mindepth 1 -maxdepth 1 ! -name 'removed-*' ! -name lost+found -exec mv -t "$aside" {} +
  echo "$host: its former data is now in $aside. Delete that when you no longer need it."
}

clear_data() {
  set_aside "$(setting ETCD_WAL_DIR "$current")"
  set_aside "$(data_dir "$current")"
  sync
}

# Gives a running member these certificate files, and leaves its other files as they are.
install_only() {
  for file in $CAS $OWN etcd.env; do
    case " $* " in *" $file "*) ;; *) cp "$(target "$file")" "$here/$file" ;; esac
  done
  if differs "$@"; then install_files; fi
}

# A sole voter must run before the cluster can record its new address. If it has a standby, only its former address
# proves that the data is its own and not a copy. It therefore advertises both until its update.
keep_former_urls() {
  urls=$(setting ETCD_INITIAL_ADVERTISE_PEER_URLS "$here/etcd.env" | tr -d ' ')
  former=$(installed_urls | grep -vxF "$(echo "$urls" | tr , '\n')") || return 0
  members=$(setting ETCD_INITIAL_CLUSTER "$here/etcd.env")
  for url in $former; do urls=$urls,$url members=$members,$name=$url; done
  # It must not connect from the former address, which the machine may no longer have.
  gates=$(setting ETCD_FEATURE_GATES "$here/etcd.env" | sed 's/\(SetMemberLocalAddr=\)[^,]*/\1false/')
  printf '\n%s\n' "$IN_TRANSIT" "ETCD_INITIAL_ADVERTISE_PEER_URLS=$urls" "ETCD_INITIAL_CLUSTER=$members" \
    "ETCD_FEATURE_GATES=$gates" >>"$here/etcd.env"
}

# A command of an interrupted run may still be at work.
exec 9>/run/etcd-setup.lock
flock -w "$timeout" 9 || fail "another installation is still running on this machine"

case $command in
state)
  ! is_installed || echo installed
  ! has_data "$current" || echo data
  systemctl --quiet is-active etcd && has_listen_address $SETTINGS || echo down
  ! is_installed || systemctl --quiet is-enabled etcd || echo disabled
  ! is_alone || echo alone
  if is_in_transit; then
    echo in-transit
    installed_urls | sed 's|.*//|at=|; s|:[0-9]*$||' | tr -d '[]'
  else
    echo "at=$(installed_host)"
  fi
  [ -f "$here/etcd.env" ] || exit 0
  echo "peer-urls=$(setting ETCD_INITIAL_ADVERTISE_PEER_URLS "$here/etcd.env")"
  if differs etcd.env || needs_restart || needs_package; then echo outdated; fi
  if differs $CAS $OWN; then echo changed; fi
  ;;
check)
  if needs_package && [ "$(main_pid)" = 0 ] && ! systemctl --quiet is-enabled etcd 2>/dev/null; then install_package; fi
  install_files --check
  is_running && is_standby || exit 0
  if [ -n "$deb" ]; then release=$(dpkg-deb --field "$deb" Version); else release=$(etcd --version); fi
  echo "$release" | grep -qE '^(etcd-ts Version: )?0\.[0-8]\.' || exit 0
  problem="a release before 0.9.0, and clients such as Patroni get stuck on it when a voter restarts"
  [ -n "$deb" ] ||
    fail "this standby runs $problem. Upgrade first, with --package. If no client discovers members, you may give --package the release that it runs"
  # A rollback must remain possible.
  echo "Warning: with this package, the standby $name runs $problem. See \"Rolling back\" in cluster-operations.md" >&2
  ;;
trust)
  # The member trusts both the installed and the new CAs until its update.
  is_running && has_listen_address $SETTINGS || exit 0
  for file in $CAS; do
    if grep -qvxFf "/etc/etcd/$file" "$here/$file"; then cat "/etc/etcd/$file" >>"$here/$file"; else cp "/etc/etcd/$file" "$here"; fi
  done
  install_only $CAS
  ;;
certificates)
  # The certificates of a member that moves are not valid for its present address.
  is_running && [ "$(installed_host)" = "$host" ] || exit 0
  install_only $OWN
  ;;
start)
  if is_installed && { is_alone || is_in_transit; } && has_data $SETTINGS; then keep_former_urls; fi
  install_files
  restart_if_needed
  echo "$host: starting"
  ;;
update)
  install_files
  install_package
  restart_if_needed
  await_start
  ;;
join)
  # With these settings, the member can only join the cluster that has added it.
  printf '\n%s\n' "# For the first start only." ETCD_AUTO_JOIN=false ETCD_INITIAL_CLUSTER_STATE=existing \
    "ETCD_INITIAL_CLUSTER=$1" >>"$here/etcd.env"
  install_files
  restart_if_needed
  await_start
  ;;
restore)
  install_files --restore "$@"
  echo "$output"
  await_start
  ;;
stop) timeout "$timeout" systemctl --quiet disable --now etcd ;;
clear) clear_data ;;
retire)
  timeout "$timeout" systemctl --quiet disable --now etcd
  clear_data
  mv $SETTINGS $SETTINGS.removed
  echo "$host: stopped and disabled"
  ;;
esac
`;
