# shellcheck shell=sh disable=SC2153,SC2154
# The operations that adopt a machine, and those of the way back. They are part of operations.sh. Each can be
# repeated after an interruption. None writes a file of the operator's: machine.sh lists what an adoption adds.
. ./legacy/way-back.sh

# Prints the version line of the Go etcd if a process runs that.
go_version() { timeout 60 "/proc/$1/exe" --version 2>/dev/null | go_line; }
go_line() { awk '/^etcd-ts/ { ours = 1 } /^etcd Version/ { line = $0 } END { if (!ours) print line }'; }

# inspect_adoption PID
inspect_adoption() {
  phase=$(cat "$KEPT/phase" 2>/dev/null || true)
  [ -z "$phase" ] || echo "phase $phase"
  ! is_adopted || awk '{ print "found " $0 }' "$ADOPTED"/found.env
  [ "$1" != 0 ] && { [ ! -e "$INSTALLED" ] || [ -n "$phase" ]; } || return 0
  # An update writes the drop-in again.
  [ "$phase" != adopted ] || ! is_adopted || [ -f "$ADOPTED_DROP_IN" ] || echo outdated
  # A process may still be the shell that starts etcd, so its program is part of the key.
  known=$work/version-$(stat -Lc %d-%i "/proc/$1/exe" 2>/dev/null) || return 0
  [ -f "$known" ] || { go_version "$1" >"$known.part" && [ -e "/proc/$1/exe" ] && mv "$known.part" "$known"; } || return 0
  grep -q . "$known" || return 0
  if [ "$phase" = adopted ]; then echo "stray $(readlink "/proc/$1/exe")"; else echo other-process; fi
}

# mark [PHASE]
mark() {
  if [ $# != 0 ]; then
    echo "$1" | write_file "$KEPT/phase"
  elif is_adopted; then
    (set +f && rm -rf "$ARCHIVES"/sha256-* "$PROGRAMS")
    rmdir "$ARCHIVES" 2>/dev/null || true
    rm -rf "$ADOPTED".removed && mv "$ADOPTED" "$ADOPTED".removed && rm -r "$ADOPTED".removed
  else
    rm -f "$KEPT/phase" "$OUTDATED"
    [ -e "$COPIES"/files/etc/etcd ] || rmdir /etc/etcd 2>/dev/null || true
  fi
  sync -f /etc
}

# survey CHECKSUMS prints the report of etcdctl doctor --takeover.
survey() {
  changed=$(printf '%s' "$1" | sha256sum --check --quiet 2>/dev/null) ||
    fail "its files have changed since \"etcdutl adopt\" has read them ($changed). Run that command again, with another --dir"
  [ -f "$large/package" ] || fail "an adoption needs the release's .deb or tarball in --package"
  DRY_RUN=true SURVEY=true sh "$work/install-package.sh" "$large/package"
  backups=$(setting ETCD_BACKUP_DIR "$work/new.env")
  [ -z "$backups" ] || [ -d "$backups" ] || fail "$backups does not exist: mount the storage for the backups, and create it there"
  [ -z "$backups" ] || as_service test -w "$backups" || is_unclaimed "$backups" ||
    fail "the user $(service_user) cannot write to $backups: check that it is mounted, and give that user access"
}

# keep UNIT PROGRAM SETTINGS records how the machine was found.
keep() {
  rm -rf "$ADOPTED".part "$work/programs"
  mkdir "$ADOPTED".part
  echo "$1 $2" >"$ADOPTED".part/service
  (umask 077 && printf '%s' "$3" >"$ADOPTED".part/found.env)
  echo kept >"$ADOPTED".part/phase
  sync -f /etc
  mv -T "$ADOPTED".part "$ADOPTED"
  sync -f /etc
}

# follow SETTINGS records what the member's own files now have.
follow() { umask 077 && printf '%s' "$1" | write_file "$ADOPTED"/found.env; }

switch() {
  mark kept
  sh "$work/member/install.sh" >/dev/null
  main_pid >"$OUTDATED"
  mark switched
}

# prove VERSION fails unless the unit would start the Go etcd of this minor version without the drop-in.
prove() {
  output=$(as_service timeout 60 "$PROGRAM" --version 2>&1) && echo "$output" | grep -q "^etcd Version: ${1:+$1.}" ||
    fail "$PROGRAM is no longer the etcd${1:+ $1} that was adopted. Install that again, and run the command again. $output"
}

# halt SECONDS
halt() {
  mark halted
  stop "$1"
}

# downgrade VERSION
downgrade() {
  [ "$(main_pid)" = 0 ] || fail "etcd has been started again. Run the command again"
  data=$(data_dir "$work/new.env")
  [ -e "$data/member/wal" ] || ln -s "$(wal_dir "$work/new.env" "$data")" "$data/member/wal"
  # For 3.4, --force confirms that all members are stopped, which the step "halt" has seen. Even so, migrate
  # rejects a log whose unapplied entries 3.4 cannot read.
  if [ "$1" = 3.4 ]; then force=true; else force=false; fi
  if is_adopted; then etcdutl=$PROGRAMS/etcdutl; else etcdutl=/usr/bin/etcdutl; fi
  # Without our programs, only the former etcd has ever had this data.
  [ ! -e "$PROGRAMS" ] && [ ! -d /usr/share/etcd-ts ] || output=$($etcdutl migrate --data-dir "$data" --target-version "$1" --force=$force 2>&1) ||
    fail "its data cannot be converted, and ALL MEMBERS ARE STOPPED. To start etcd-ts again, run \"systemctl enable --now $UNIT\" on every machine. $output"
  [ -z "$(setting ETCD_WAL_DIR "$work/new.env")" ] || [ ! -L "$data/member/wal" ] || rm "$data/member/wal"
  mark downgraded
}

revert() {
  mark reverting
  optional_targets | while IFS= read -r path; do ! is_as_installed "$path" || rm "$path"; done
  rm -f "$ADOPTED_DROP_IN" "$SETTINGS"
  rmdir "$(dirname "$ADOPTED_DROP_IN")" 2>/dev/null || true
  for name in etcdctl etcdutl; do [ "$(readlink "$TOOLS"/$name)" != "$PROGRAMS"/$name ] || rm "$TOOLS"/$name; done
  start_former
}

start_former() {
  rm -f "$INSTALLED" "$STAMP" "$TRIAL"
  sync -f /etc
  systemctl daemon-reload
  [ "$(main_pid)" != 0 ] || systemctl --quiet enable "$UNIT"
  main_pid >"$OUTDATED"
  mark reverted
  [ "$(main_pid)" != 0 ] || systemctl start --no-block "$UNIT"
}

# Prints "PID UNIT" for each etcd that is the main process of a service. Any user can start other processes of that name.
list_members() {
  find /proc -maxdepth 2 -name comm -exec grep -slx etcd {} + 2>/dev/null | cut -d/ -f3 | while read -r process; do
    UNIT=$(sed -n 's|.*/||; /\.service$/p' "/proc/$process/cgroup" | tail -n 1)
    if [ -n "$UNIT" ] && [ "$(main_pid)" = "$process" ]; then echo "$process $UNIT"; else echo "$process"; fi
  done
}

# describe_member UNIT prints what "etcdutl adopt" needs to know besides the files that it reads.
describe_member() {
  UNIT=$1
  describe_service
  if is_adopted; then echo "version $(as_service timeout 60 "$PROGRAM" --version | go_line)"; else echo "version $(go_version "$pid")"; fi
  echo "uid $(awk '/^Uid:/ { print $3 }' "/proc/$pid/status")"
  # The name by which the unit starts the program may be a link, which a later installation points elsewhere.
  executable=$(readlink "/proc/$pid/exe")
  case $executable in *" (deleted)") echo replaced ;; esac
  named=$(PATH=$(tr '\0' '\n' <"/proc/$pid/environ" | sed -n 's/^PATH=//p'):$PATH; command -v "$(tr '\0 ' '[\n*]' <"/proc/$pid/cmdline" | head -n 1)" | grep ^/ || true)
  if [ "${executable##*/}" = node ] || [ "$(realpath -qe "$named")" = "$executable" ]; then echo "program $named"; else echo "program $executable"; fi
}

# Prints the part of that which leads to the member's settings, and sets $pid. "etcdutl apply" reads it again after the adoption.
describe_service() {
  pid=$(main_pid)
  printf '%s\n' "pid $pid" "name $UNIT" "host $(uname -n)" "directory $(readlink "/proc/$pid/cwd")"
  ! is_adopted || awk '{ print "found " $0 }' "$ADOPTED"/found.env
  # systemd notices a new or a deleted drop-in only at its next reload.
  drop_ins=$(set +f; property DropInPaths | tr ' ' '\n'; printf '%s\n' /etc/systemd/system/"$UNIT".d/*.conf)
  for path in $(property FragmentPath; echo "$drop_ins" | awk -F/ '{ print $NF, $0 }' | LC_ALL=C sort -u | cut -d' ' -f2); do
    [ ! -f "$path" ] || echo "unit $path"
  done
  # The service writes $FORMED after its start, which is no edit.
  property EnvironmentFiles | sed 's/ (ignore_errors=.*//' | while IFS= read -r pattern; do
    (set +f; IFS=; for path in $pattern; do [ ! -f "$path" ] || [ "$path" = "$FORMED" ] || echo "environment $path"; done)
  done
}

# Prints "yes" if a host name or address is one of this machine's.
is_at() {
  for address in "$1" $(timeout 10 getent ahosts "$1" | cut -d' ' -f1); do
    ! has_address "$address" || { echo yes && return; }
  done
}

# is_newer_than_process FILE PID
is_newer_than_process() {
  started=$(($(date +%s) - $(cut -d. -f1 /proc/uptime) + $(sed 's/.*) //' "/proc/$2/stat" | cut -d' ' -f20) / $(getconf CLK_TCK)))
  [ "$(stat -Lc %Y "$1")" -le $((started + 2)) ] || echo yes
}
