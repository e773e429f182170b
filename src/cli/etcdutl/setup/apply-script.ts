// apply.sh, the script that takes the steps of plan.ts from the administrator's machine. It keeps no record of
// its progress: each step asks the cluster and the machine, and does only what is missing.
//
// The script changes the membership itself, and does not leave that to auto-join, which needs a restart of the
// voters before it adds a member. A new member is added as a standby, because auto-join leaves a standby alone
// however long it takes to start.

import { shellWord } from "#text";
import type { Action, Place, Step } from "./plan.js";

export const APPLY_SCRIPT = "apply.sh";
export const UNFINISHED = "admin/unfinished.json";

export const TITLES: Readonly<Record<Action, string>> = {
  check: "Check that each machine can be reached and accepts its files",
  certificates: "Distribute changed CAs, and then changed certificates, which needs no restart",
  vacant: "Check that the machines that leave hold no other cluster",
  bootstrap: "Install and start the members of the new cluster",
  resume: "If the cluster has no quorum, start the members that are down",
  rbac: "Enable RBAC",
  repair: "Start the members that are down, and remove those that have lost their data",
  drop: "Of the machines that leave, remove those that are down or do not vote",
  join: "Add each machine that is not a voter yet, and promote it once it has caught up",
  move: "Give the members that have kept their disks their new addresses",
  update: "Install changed files or the package, and restart one member at a time",
  remove: 'Remove the members that leave with "etcdctl member remove", and stop their machines',
  standby: "Add the standby, unless it is one already",
  finish: "Check the result, and record that the change is complete",
};

export interface Target {
  readonly steps: readonly Step[];
  /** The client URLs at which the cluster may respond. */
  readonly endpoints: readonly string[];
  readonly voters: readonly Place[];
  readonly token: string;
}

export function stepCommand({ action, places }: Step): string {
  return [action, ...places.map(({ name, host }) => `${name}=${host}`)].join(" ");
}

export function applyScript({ steps, endpoints, voters, token }: Target): string {
  const lines = steps.map((step) => `  # ${TITLES[step.action]}.\n  step ${stepCommand(step)}\n`);
  return `#!/bin/sh
# Brings the machines to the state that this directory describes. "etcdutl setup" overwrites this file.
# It stops at the first failure. Run it again at any time, because each step does only what is missing.
USAGE="usage: sh apply.sh [--package FILE.deb] [--user SSH_USER] [--timeout SECONDS] [STEP NAME=ADDRESS...]"
ENDPOINTS=${shellWord(endpoints.join(" "))}
VOTERS=${shellWord(voters.map(({ host }) => host).join(" "))}
TOKEN=${shellWord(token)}

all_steps() {
${lines.join("")}}
${STEPS}${HELPERS}${MAIN}`;
}

const STEPS = `
# The steps. Each runs for the machine in $name and $host, with the cluster's members in $list.

do_check() {
  for file in ca.pem ca.peer.pem "$name.pem"; do
    [ ! "admin/$file" -nt "$name/$file" ] || cmp -s "admin/$file" "$name/$file" ||
      fail "admin/$file is newer than $name/$file. Run etcdutl setup first. If you have edited $name/$file, update it yourself"
  done
  [ -z "$package" ] || ssh_as_root "mkdir -p $CACHE && cd $CACHE && rm -f *.deb && cat >$deb" <"$package" ||
    fail "cannot copy the package. $UNREACHABLE"
  remote check || fail "the check has failed, and no member was changed. $UNREACHABLE"
}

do_trust() { run trust; }
do_certificates() { run certificates; }

do_vacant() {
  if [ -z "$list" ] && state=$(remote state 2>/dev/null) && is data && is installed; then
    fail "it has the data of a cluster that does not respond. Start that cluster, so that there will not be two"
  fi
}

do_bootstrap() {
  [ -z "$list" ] || return 0
  inspect
  if [ -f ${UNFINISHED} ] && ! { is data && is installed; }; then run start; else do_resume; fi
}

do_resume() {
  [ -z "$list" ] || return 0
  inspect
  ! is disabled || return 0
  # A sole member may be unreachable because of the very settings that are to be replaced.
  if { is down && is data; } || { is installed && is alone && is outdated; }; then run start; fi
}

do_rbac() {
  [ ! -f ${UNFINISHED} ] || retry "cannot enable RBAC" enable_rbac
}

do_repair() {
  lookup "$host"; inspect
  is down || is in-transit || { [ "$role" = voter ] && is outdated && ! healthy "$url" >/dev/null; } || return 0
  if ! is data && [ "$started" = started ]; then
    say "has lost its data, so its member $id is removed"
    retry "cannot remove the member" remove_id "$id"
  elif [ "$role" = voter ] || [ "$started" = started ] || is_moving; then
    do_update
  fi
}

do_drop() {
  lookup "$host"
  [ -n "$id" ] || return 0
  if [ "$role" = voter ] && { healthy "$url" || { sleep 3; healthy "$url"; }; } >/dev/null; then return 0; fi
  say "removing the member $id, which is down or does not vote"
  retry "cannot remove the member" remove_id "$id"
}

do_join() {
  admit
  [ "$role" = learner ] || return 0
  await_others
  say "promoting it to a voter"
  retry "cannot promote the member" promote
}

do_move() { inspect; if is_moving; then do_update; fi; }

do_update() {
  inspect
  if is_moving; then lookup "$former"; else lookup "$host"; fi
  [ -n "$id" ] || fail "it is not a member. Run all steps again"
  is down || is outdated || is changed || is_moving || return 0
  if [ "$role" = voter ] && ! is down && is outdated; then await_others; fi
  if is_moving; then
    is down || retry "cannot move the leadership" hand_over
    say "moving from $former"
    retry "cannot change its address" ctl member update "$id" --peer-urls "$(peer_urls)"
  fi
  say "updating"
  run update
  retry "it is not healthy" is_serving
}

do_remove() {
  leave
  if ! state=$(remote state 2>/dev/null); then
    echo "Warning: $host cannot be reached. If that machine returns, run: sh $script remove $name=$host" >&2
  elif is installed && is "at=$host" && ! is in-transit; then
    require_idle
    run retire
  fi
}

do_standby() {
  lookup "$host"
  [ "$role" != voter ] || leave
  admit
}

do_finish() { retry "it is not healthy" is_serving; }

do_restore() {
  list_members 2>/dev/null && fail "the cluster is running, so nothing is restored"
  do_check
  run restore "$@"
  say "is restored and running. To add the other members, run the script again without a step"
}

# Makes the machine a member, unless it is one. Its data is moved aside only once a quorum has confirmed that
# it is not a member, and is never deleted.
admit() {
  lookup "$host"
  if [ -z "$id" ]; then
    inspect
    if is_moving; then id= role=; return; fi
    require_idle
    run stop
    # Auto-join may have added it in the meantime.
    refresh; lookup "$host"
    [ -n "$id" ] || run clear
    say "adding it to the cluster"
    retry "cannot add the member" add
  elif [ "$started" = started ]; then
    return 0
  fi
  run join "$(echo "$list" | awk -F', ' -v id="$id" -v name="$name" '{
    for (i = split($4, urls, ","); i > 0; i--) printf "%s%s=%s", n++ ? "," : "", $1 == id ? name : $1, urls[i] }')"
  retry "it has not joined" is_serving
}

leave() {
  lookup "$host"
  [ -n "$id" ] || return 0
  if [ "$role" = voter ]; then
    await_others
    ! healthy "$url" >/dev/null || retry "cannot move the leadership" hand_over
  fi
  say "removing the member $id"
  retry "cannot remove the member" remove_id "$id"
}

require_idle() {
  ! healthy "https://$(bracketed "$host"):2379" >/dev/null ||
    fail "it serves clients, but is not a member at $contact. There are two clusters, so stop the wrong one"
}
`;

const HELPERS = String.raw`
# The cluster.

ctl() { etcdctl --endpoints "$contact" "$@"; }
refresh() { retry "no quorum responds to the certificate of this directory. If the error above is not about TLS or the network, and the quorum is lost for good, see recovery.md" list_members; }

# Sets $list to the members, as a quorum confirms them, and $contact to a voter that responds.
list_members() {
  for contact in $contact $(echo "$ENDPOINTS" | tr ' ' '\n' | grep -vxF "$contact"); do
    list=$(ctl member list) && ! echo "$list" | grep -F "$contact" | grep -q 'true$' && return
  done
  list= contact=
  return 1
}

# Sets $id, $role, $started and $url for the member at an address. They are empty if there is none.
lookup() {
  read -r id role started url <<END
$(echo "$list" | awk -F', ' -v at="//$(bracketed "$1"):" '
    index($4, at) { print $1, $6 == "true" ? "learner" : "voter", $2, $5 }')
END
}

# A full database counts as healthy, because a new setting may be its remedy.
healthy() {
  report=$(etcdctl --endpoints "$1" endpoint health 2>&1) && return
  report=$(echo "$report" | grep -v -e ' is healthy' -e 'NOSPACE *$' -e '^Error: unhealthy cluster' -e '^{') || return 0
  echo "$report"
  return 1
}

others() { echo "$list" | awk -F', ' -v id="$id" -v field="$1" '$1 != id && $6 == "false" { print $field }'; }
others_healthy() { list_members && { [ -z "$(others 1)" ] || healthy "$(others 5 | paste -sd, -)"; }; }
await_others() { retry "another voter is not healthy" others_healthy; }
is_serving() { list_members && lookup "$host" && [ -n "$url" ] && { [ "$role" = learner ] || healthy "$url"; }; }
add() { list_members && lookup "$host" && { [ -n "$id" ] || { ctl member add "$name" --standby --peer-urls "$(peer_urls)" && add; }; }; }
promote() { list_members && lookup "$host" && { [ "$role" = voter ] || ctl member promote "$id"; }; }
remove_id() { list_members && { ! echo "$list" | grep -q "^$1, " || { ctl member remove "$1" && list_members; }; }; }
enable_rbac() { ctl auth status | grep -q 'Status: true' || ctl auth enable --root-password-file admin/root-password; }

# If the member $id leads, this makes another voter the leader, preferably one that stays.
hand_over() {
  heir=$(for one in $VOTERS; do echo "$list" | grep -F "//$(bracketed "$one"):"; done; echo "$list")
  heir=$(list=$heir; others 1 | head -n 1)
  [ -z "$heir" ] || report=$(etcdctl --endpoints "$url" move-leader "$heir" 2>&1) ||
    { echo "$report"; echo "$report" | grep -q 'no leader endpoint'; }
}

# The machines. admin/remote.sh is the part that runs on them.

ssh_as_root() {
  ssh -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=5 -o ServerAliveCountMax=6 \
    "$user@$host" "$sudo sh -c $(quoted "$1")" 9>&-
}

remote() {
  { if [ -d "$name" ]; then tar -cf - -C "$name" . -C ../admin remote.sh; else tar -cf - -C admin remote.sh; fi; } |
    ssh_as_root 'd=$(mktemp -d) && trap "rm -r $d" EXIT && tar -xof - -C $d && sh $d/remote.sh '"$(
      quoted "$host" "$TOKEN" "$timeout" "$deb" "$@")"
}

run() { remote "$@" || fail "the command '$1' has failed on this machine, for the reason above"; }
inspect() { state=$(remote state) || fail "cannot read its state. $UNREACHABLE"; }
is() { echo "$state" | grep -qxF "$1"; }
peer_urls() { echo "$state" | sed -n 's/^peer-urls=//p'; }

# Succeeds if the machine has the data of a member that the cluster knows at another address, $former. The
# machine's settings have that address, unless the member already runs at the new one.
is_moving() {
  former=$(echo "$list" | awk -F', ' -v name="$name" -v at="//$(bracketed "$host"):" '
    $3 == name && index($5, at) && !index($4, at) { sub(/^[a-z]*:..\[?/, "", $4); sub(/]?:[0-9]*$/, "", $4); print $4 }')
  [ -n "$former" ] || former=$(echo "$state" | sed -n 's/^at=//p')
  for former in $former; do
    if is data && [ "$former" != "$host" ] && (lookup "$former" && [ -n "$id" ]); then return 0; fi
  done
  return 1
}

say() { echo "$name: $*"; }
fail() { [ -z "$name" ] || set -- "$name ($host): $*"; echo "Error: $*" >&2; exit 1; }
bracketed() { case $1 in *:*) echo "[$1]" ;; *) echo "$1" ;; esac; }
quoted() { for word; do printf "'%s' " "$(printf %s "$word" | sed "s/'/'\\\\''/g")"; done; }

# retry PROBLEM COMMAND...
retry() {
  problem=$1 deadline=$(($(date +%s) + timeout))
  shift
  until "$@" >admin/apply.log 2>&1; do
    [ "$(date +%s)" -lt $deadline ] || { cat admin/apply.log >&2; fail "after $timeout seconds, $problem"; }
    sleep 1
  done
}
`;

const MAIN = String.raw`
each() {
  function=do_$1
  shift
  for machine; do
    name=$(echo "$machine" | cut -d= -f1) host=$(echo "$machine" | cut -d= -f2)
    [ "$(cksum <${APPLY_SCRIPT})" = "$version" ] || fail "etcdutl setup has changed the steps. Run the script again"
    $function
  done
}

step() {
  name=
  echo "== $*"
  case $1 in
  check | finish) ;;
  certificates) (shift; each trust "$@") ;;
  vacant | bootstrap | resume) list_members 2>/dev/null || true ;;
  *) refresh ;;
  esac
  each "$@"
  [ "$1" = finish ] || return 0
  rm -f ${UNFINISHED}
  echo "The cluster is healthy and up to date (members: $(echo "$list" | grep -c .))."
  [ "$(echo "$list" | grep -c .)" = $(($# - 1)) ] ||
    printf 'Warning: it has members that etcdutl setup was not given:\n%s\n' "$list" >&2
}

set -euf
usage() { echo "$USAGE" >&2; exit 2; }
CACHE=/var/cache/etcd-ts
UNREACHABLE='If the machine is gone for good, give it to "etcdutl setup --remove"'
script=$0 package= deb= user=root timeout=120 contact= list=
while [ $# -ge 2 ]; do
  case $1 in
  --package) package=$2 ;;
  --user) user=$2 ;;
  --timeout) timeout=$2 ;;
  *) break ;;
  esac
  shift 2
done
case $timeout in "" | 0* | *[!0-9]*) usage ;; esac
[ "$user" = root ] && sudo= || sudo="sudo -n"
if [ -n "$package" ]; then
  [ -f "$package" ] || { echo "Error: the package $package does not exist" >&2; exit 2; }
  case $package in /*) ;; *) package=$PWD/$package ;; esac
  deb=$CACHE/$(cksum <"$package" | tr ' ' -).deb
fi
if [ $# != 0 ]; then
  [ $# -ge 2 ] && command -v "do_$1" >/dev/null || usage
  case $2 in ?*=?*) ;; *) usage ;; esac
fi
command -v etcdctl >/dev/null || { echo "Error: etcdctl is not in PATH" >&2; exit 1; }

CDPATH= cd "$(dirname "$0")"
version=$(cksum <${APPLY_SCRIPT})
exec 9>>admin/apply.log
! command -v flock >/dev/null || flock -w "$timeout" 9 || { echo "Error: this script is already running" >&2; exit 1; }
unset $(env | sed -n 's/^\(ETCDCTL_[A-Z_]*\)=.*/\1/p') ETCDCTL_USER
export ETCDCTL_CACERT=admin/ca.pem ETCDCTL_CERT=admin/root.pem ETCDCTL_KEY=admin/root.key

if [ $# = 0 ]; then
  all_steps
elif [ "$1" = restore ]; then
  name=$(echo "$2" | cut -d= -f1) host=$(echo "$2" | cut -d= -f2)
  shift 2
  do_restore "$@"
else
  step "$@"
fi
`;
