// The script in each machine's directory. It checks everything before it copies the first file. It never
// creates the backup directory, because an empty one in place of an unmounted one would permit an empty
// cluster, and it never restarts a member, because that must happen on one machine at a time.

/** The certificates and keys that a member needs, with each key before its certificate. */
export function certificateFiles(name: string): string[] {
  return ["ca.pem", "ca.peer.pem", `${name}.key`, `${name}.pem`, `${name}.peer.key`, `${name}.peer.pem`];
}

export function installScript(name: string): string {
  return String.raw`#!/bin/sh
# Installs the certificates and settings of ${name}, and starts it. Run this as root on its machine.
# With --restore, it first restores the backups. Further arguments go to "etcdutl snapshot restore".
set -eu
cd "$(dirname "$0")"
FILES="${certificateFiles(name).join(" ")} etcd.env"
INSTALLED=/etc/etcd/installed.sha256

fail() { echo "Error: $*" >&2; exit 1; }
target() { if [ "$1" = etcd.env ]; then echo /etc/default/etcd; else echo "/etc/etcd/$1"; fi; }
setting() { tr -d "\r\"'" <"$2" | sed -n "s/[[:space:]]*$//; s/^[[:space:]]*$1 *= *//p" | tail -n 1; }

[ $# = 0 ] || [ "$1" = --restore ] || fail "usage: sh install.sh [--restore [--at TIME] [--identity FILE]]"
[ "$(id -u)" = 0 ] || fail "run this script as root"
id etcd >/dev/null 2>&1 && etcdutl setup --help >/dev/null 2>&1 && systemctl cat etcd >/dev/null ||
  fail "install etcd-ts with its systemd unit and the user etcd first"

for file in $FILES; do
  [ -f "$file" ] || fail "$PWD/$file is missing: copy the whole directory"
  old=$(target "$file")
  grep -qs '^[[:space:]]*[^#[:space:]]' "$old" || continue
  cmp -s "$file" "$old" || grep -qsxF "$(sha256sum "$old")" "$INSTALLED" ||
    fail "$old was written or edited on this machine: copy what you need into $file, and move it away"
  [ "$file" = etcd.env ] || continue
  for variable in ETCD_NAME ETCD_INITIAL_CLUSTER_TOKEN; do
    [ "$(setting $variable "$old")" = "$(setting $variable "$file")" ] ||
      fail "$old has another $variable, so this is another member's machine. To replace it, move that file away"
  done
done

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

install -d /etc/etcd /etc/default
cmp -s etcd.env /etc/default/etcd && is_changed= || is_changed=yes
for file in $FILES; do
  install -g etcd -m 0640 "$file" "$(target "$file").part"
  mv "$(target "$file").part" "$(target "$file")"
done
for file in $FILES; do sha256sum "$(target "$file")"; done >"$INSTALLED"
sync -f /etc

if [ $# != 0 ]; then
  # A member that only waits for its cluster is "activating".
  ! systemctl --quiet is-active etcd || fail "${name} is running with data. To replace that, first run: systemctl stop etcd"
  systemctl stop etcd
  shift
  cd "$OLDPWD"
  etcdutl snapshot restore --config-file /etc/default/etcd "$@"
fi

systemctl --quiet enable etcd
if [ "$(systemctl show --property MainPID etcd)" = MainPID=0 ]; then
  # The start completes only when the other members run too.
  systemctl start --no-block etcd
  echo "${name} is installed and starting. For its log, run: journalctl -u etcd"
elif [ -n "$is_changed" ]; then
  echo "${name} has new settings. On one machine at a time, run: systemctl restart etcd"
else
  echo "${name} is running, and reloads changed certificates by itself."
fi
`;
}
