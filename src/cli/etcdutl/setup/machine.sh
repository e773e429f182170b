# shellcheck shell=sh disable=SC2034
# The functions that read the state of a machine. A file that does not exist has no settings.
SETTINGS=/etc/default/etcd
# The ID of a process that was running when its settings were replaced.
OUTDATED=/etc/etcd/outdated.pid

fail() { echo "Error: $*" >&2; exit 1; }
target() { if [ "$1" = etcd.env ]; then echo $SETTINGS; else echo "/etc/etcd/$1"; fi; }
setting() { [ ! -f "$2" ] || tr -d "\r\"'" <"$2" | sed -n "s/[[:space:]]*$//; s/^[[:space:]]*$1 *= *//p" | tail -n 1; }
host_in() { setting "$1" "$2" | sed 's|,.*||; s|.*//||; s|:[0-9]*$||' | tr -d '[]'; }
main_pid() { systemctl show --property MainPID etcd | cut -d= -f2; }
data_dir() { (cd /var/lib/etcd 2>/dev/null || true; realpath -ms "$(setting ETCD_DATA_DIR "$1" | grep . || echo /var/lib/etcd/default)"); }
has_data() { [ -e "$(data_dir "$1")/member/snap/db" ]; }

has_listen_address() {
  address=$(host_in ETCD_LISTEN_PEER_URLS "$1")
  case $address in "" | 0.0.0.0 | :: | ::1 | 127.* | localhost) return 0 ;; esac
  { hostname --all-ip-addresses || true; ip -oneline address || true; } 2>/dev/null | tr ' /' '[\n*]' | grep -qxF "$address"
}
