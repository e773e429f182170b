#!/bin/sh
# Installs the certificates and settings of a member, and starts it. Run this as root on its machine.
# With --check, it only checks that it could. With --restore, it first restores the backups, and further
# arguments go to "etcdutl snapshot restore".
#
# It checks everything before it copies the first file. It never creates the backup directory, because an empty
# one in place of an unmounted one would permit an empty cluster. It never restarts a member, because that must
# happen on one machine at a time.
set -eu
cd "$(dirname "$0")"
NAME=member
FILES="ca.pem ca.peer.pem $NAME.key $NAME.pem $NAME.peer.key $NAME.peer.pem etcd.env"
INSTALLED=/etc/etcd/installed.sha256
. ./machine.sh

[ $# = 0 ] || [ "$1" = --restore ] || [ "$*" = --check ] ||
  fail "usage: sh install.sh [--check | --restore [--at TIME] [--identity FILE]]"
[ "$(id -u)" = 0 ] || fail "run this script as root"
id etcd >/dev/null 2>&1 && etcdutl setup --help >/dev/null 2>&1 && systemctl cat etcd >/dev/null ||
  fail "install etcd-ts with its systemd unit and the user etcd first, or give apply.sh the --package"
has_listen_address etcd.env ||
  fail "this machine does not have the address $address of $NAME. If it is the right one, behind NAT, give etcdutl setup its own address too: $NAME=$address,PRIVATE_ADDRESS"

# require_file VARIABLE PATH checks a file of the operator's own, which this script does not install.
require_file() {
  # systemd provides its credentials only while the service runs.
  case $2 in "" | [!/]* | /run/credentials/*) return 0 ;; esac
  # Only a new setting is checked, because the service may have access that this check lacks.
  [ "$(setting "$1" etcd.env)" != "$(setting "$1" $SETTINGS)" ] || return 0
  for file in $FILES; do [ "$2" != "$(target "$file")" ] || return 0; done
  runuser -u etcd -- test -r "$2" ||
    fail "$1 names $2, which is missing on this machine, or which the user etcd cannot read. Copy that file here yourself and let that user read it, or correct $NAME/etcd.env"
}
for variable in $(grep -oE '(ETCD|AWS)_[A-Z_]+_FILE' etcd.env) AWS_CA_BUNDLE; do
  require_file "$variable" "$(setting "$variable" etcd.env)"
done
for option in pub-key priv-key; do
  require_file ETCD_AUTH_TOKEN "$(setting ETCD_AUTH_TOKEN etcd.env | tr , '\n' | sed -n "s/^$option=//p")"
done

for file in $FILES; do
  [ -f "$file" ] || fail "$PWD/$file is missing: copy the whole directory"
  old=$(target "$file")
  grep -qs '^[[:space:]]*[^#[:space:]]' "$old" || continue
  cmp -s "$file" "$old" || grep -qsxF "$(sha256sum "$old")" "$INSTALLED" ||
    fail "$old was written or edited on this machine: copy what you need into $NAME/$file, and make both files equal"
done

# Another member's files are replaced only if that member has never had data here.
owner=$(setting ETCD_NAME $SETTINGS)
if [ -z "$owner" ]; then
  ! systemctl show --property ActiveState etcd | grep -qx ActiveState=active ||
    fail "etcd is running here without the settings of a member. If nothing uses it, run: systemctl disable --now etcd"
elif [ "$(setting ETCD_INITIAL_CLUSTER_TOKEN $SETTINGS)" != "$(setting ETCD_INITIAL_CLUSTER_TOKEN etcd.env)" ]; then
  ! has_data $SETTINGS && ! systemctl --quiet is-active etcd ||
    fail "this machine is $owner of another cluster, whose clients these CAs would lock out. If you have lost that cluster's directory, see \"A lost directory\" in production.md"
elif [ "$owner" != "$NAME" ]; then
  ! has_data $SETTINGS ||
    fail "this is another member's machine, with the data of $owner. To take $owner out of the cluster, run: sh apply.sh remove $owner=$(host_in ETCD_INITIAL_ADVERTISE_PEER_URLS $SETTINGS)"
fi

# Succeeds if this machine has had the file, and has replaced it since. The checksums are in order of installation.
is_superseded() {
  new=$(grep -nsxF "$(sha256sum <"$1" | cut -d' ' -f1)  /etc/etcd/$1" $INSTALLED | cut -d: -f1)
  old=$(grep -nsxF "$(sha256sum "/etc/etcd/$1" 2>&1)" $INSTALLED | cut -d: -f1)
  [ -n "$new" ] && [ -n "$old" ] && [ "$new" -lt "$old" ]
}
if [ "$owner" = "$NAME" ]; then
  ! is_superseded ca.pem && ! is_superseded ca.peer.pem ||
    fail "this is an outdated copy of the directory, whose CAs could lock out the clients. Use the current one, or see \"A lost directory\" in production.md. If you mean to go back to these CAs, append an empty line to admin/ca.pem and admin/ca.peer.pem, and run etcdutl setup"
  ! is_superseded "$NAME.pem" ||
    fail "this is an outdated copy of the directory, with a certificate that has been replaced. Use the current one, or else renew the certificates in this one"
fi

backups=$(setting ETCD_BACKUP_DIR etcd.env)
if [ -n "$backups" ]; then
  [ -d "$backups" ] || fail "$backups does not exist: mount the storage for the backups, and create it there"
  if [ "$(stat -Lc %d "$backups")" = "$(stat -c %d /)" ]; then
    echo "Warning: $backups is on the root file system, so its backups are lost with this machine" >&2
  elif [ "$(stat -Lc %u:%g "$backups")" = 0:0 ] && entries=$(ls -A "$backups") && [ -z "$entries" ]; then
    runuser -u etcd -- test -w "$backups" || chown etcd: "$backups"
  fi
  runuser -u etcd -- test -w "$backups" ||
    fail "the user etcd cannot write to $backups: check that it is mounted, and give that user access"
fi

[ "$*" != --check ] || exit 0

# Succeeds if two files have a certificate in common.
share_ca() { for one; do tr -d '\r\n' <"$one" | tr -s - '\n' | grep -v CERTIFICATE | grep . | sort -u; done | sort | uniq -d | grep -q .; }
if [ -n "$owner" ] && [ "$(main_pid)" != 0 ] && has_data $SETTINGS && has_listen_address $SETTINGS; then
  share_ca ca.pem /etc/etcd/ca.pem && share_ca ca.peer.pem /etc/etcd/ca.peer.pem ||
    fail "the running member trusts none of these CAs, so they would lock out its peers and clients. Use apply.sh, which replaces them in steps"
fi

install -d /etc/etcd /etc/default
cmp -s etcd.env $SETTINGS || main_pid >$OUTDATED
# The checksums come first, so that a file of an interrupted run does not count as edited.
for file in $FILES; do
  line="$(sha256sum <"$file" | cut -d' ' -f1)  $(target "$file")"
  grep -qsxF "$line" $INSTALLED || echo "$line" >>$INSTALLED
done
for file in $FILES; do install -g etcd -m 0640 "$file" "$(target "$file").part"; done
sync -f /etc
for file in $FILES; do mv "$(target "$file").part" "$(target "$file")"; done
sync -f /etc

if [ $# != 0 ]; then
  # A member that only waits for its cluster is "activating".
  ! systemctl --quiet is-active etcd || fail "$NAME is running with data. To replace that, first run: systemctl stop etcd"
  systemctl stop etcd
  shift
  cd "$OLDPWD"
  etcdutl snapshot restore --config-file /etc/default/etcd "$@"
fi

systemctl --quiet enable etcd
if [ "$(main_pid)" = 0 ]; then
  # The start completes only when the other members run too.
  systemctl start --no-block etcd
  echo "$NAME is installed and starting. For its log, run: journalctl -u etcd"
elif grep -qsx "$(main_pid)" $OUTDATED; then
  echo "$NAME has new settings. On one machine at a time, run: systemctl restart etcd"
else
  echo "$NAME is running, and reloads changed certificates by itself."
fi
