# shellcheck shell=sh disable=SC2154
# The operations that adopt a machine, and those of the way back. They are part of ../apply/operations.sh. Each can be
# repeated after an interruption.
#
#   $KEPT/phase           how far the adoption has come
#   $KEPT/etcd            the former program, and in "program" its path
#   $KEPT/etcd.service    the former unit
#   $KEPT/files           /etc/default/etcd, /etc/etcd and the drop-ins, as they were
#
# The former unit stays in force, with its user, limits and dependencies. A drop-in makes it start etcd-ts.
OWN_UNIT=/etc/systemd/system/etcd.service
ADOPTED_DROP_IN=$OWN_UNIT.d/etcdutl-adopted.conf
# The former drop-ins get this prefix, so that they apply before ours.
EARLIER=0-before-adoption-

property() { systemctl show --property "$1" --value etcd; }

# Prints the version line of the Go etcd if a process runs that.
go_version() { timeout 60 "/proc/$1/exe" --version 2>/dev/null | awk '/^etcd-ts/ { ours = 1 } /^etcd Version/ { line = $0 } END { if (!ours) print line }'; }

# inspect_adoption PID
inspect_adoption() {
  phase=$(cat $KEPT/phase 2>/dev/null || true)
  [ -z "$phase" ] || echo "phase $phase"
  [ "$1" != 0 ] && { [ ! -e $INSTALLED ] || [ "${phase:-adopted}" != adopted ]; } || return 0
  # A process may still be the shell that starts etcd, so its program is part of the key.
  known=$work/version-$(stat -Lc %d-%i "/proc/$1/exe" 2>/dev/null) || return 0
  [ -f "$known" ] || { go_version "$1" >"$known.part" && [ -e "/proc/$1/exe" ] && mv "$known.part" "$known"; } || return 0
  ! grep -q . "$known" || echo other-process
}

# mark [PHASE]
mark() {
  if [ $# = 0 ]; then
    rm -f $KEPT/phase $OUTDATED
    [ -e $KEPT/files/etc/etcd ] || rmdir /etc/etcd 2>/dev/null || true
  else
    echo "$1" >$KEPT/phase.part
    sync $KEPT/phase.part
    mv $KEPT/phase.part $KEPT/phase
  fi
  sync $KEPT
}

# survey CHECKSUMS
survey() {
  changed=$(printf '%s' "$1" | sha256sum --check --quiet 2>/dev/null) ||
    fail "its files have changed since \"etcdutl adopt\" has read them ($changed). Run that command again, with another --dir"
  if [ -f "$large/package" ] && dpkg-deb --info "$large/package" >/dev/null 2>&1; then
    DRY_RUN=true SURVEY=true sh "$work/install-package.sh" "$large/package" >"$work/report"
  elif [ -f "$large/package" ] || [ ! -d /usr/share/etcd-ts ]; then
    fail "an adoption needs dpkg, and the release's .deb in --package. Otherwise see \"Replacing the members\" in migrating-from-etcd.md"
  fi
  [ -s "$work/report" ] || [ ! -d /usr/share/etcd-ts ] || timeout 100 /usr/bin/etcdctl doctor --takeover >"$work/report" || [ $? = 1 ]
  grep -q ', etcd.service, process' "$work/report" || fail "etcdctl doctor --takeover has not found the process of etcd.service"
  # The drop-in sets NotifyAccess.
  obstacles=$(sed -n '/, etcd.service, process/,/^[^ ]/s/^  first: *//p' "$work/report" | grep -v NotifyAccess || true)
  [ -z "$obstacles" ] || fail "etcd-ts cannot replace this etcd yet: $obstacles. See migrating-from-etcd.md"
  backups=$(setting ETCD_BACKUP_DIR "$work/new.env")
  [ -z "$backups" ] || [ -d "$backups" ] || fail "$backups does not exist: mount the storage for the backups, and create it there"
  [ -z "$backups" ] || as_service test -w "$backups" || is_unclaimed "$backups" ||
    fail "the user etcd cannot write to $backups: check that it is mounted, and give that user access"
}

keep() {
  pid=$(main_pid)
  rm -rf $KEPT.part
  mkdir -p $KEPT.part
  mkdir -m 0700 $KEPT.part/files
  install -m 0755 "/proc/$pid/exe" $KEPT.part/etcd
  readlink "/proc/$pid/exe" | sed 's/ (deleted)$//' >$KEPT.part/program
  install -m 0600 "$(property FragmentPath)" $KEPT.part/etcd.service
  for path in $SETTINGS /etc/etcd $OWN_UNIT.d; do [ ! -e $path ] || (cd / && cp -a --parents .$path $KEPT.part/files); done
  # The package replaces a unit in /usr/lib.
  [ -e $OWN_UNIT ] || install -m 0644 $KEPT.part/etcd.service $OWN_UNIT
  echo kept >$KEPT.part/phase
  sync -f $KEPT.part
  rm -rf $KEPT
  mv $KEPT.part $KEPT
  sync -f $KEPT
}

switch() {
  mark kept
  # Root trusts the files in this directory from now on, so the service must not be able to replace them.
  [ "$(stat -c %U:%G /etc/etcd 2>/dev/null)" != etcd:etcd ] || { chmod g+rx,g-w /etc/etcd && chown root /etc/etcd; }
  mkdir -p $OWN_UNIT.d
  former_drop_ins | while IFS= read -r name; do [ ! -e "$OWN_UNIT.d/$name" ] || mv "$OWN_UNIT.d/$name" "$OWN_UNIT.d/$EARLIER$name"; done
  systemctl daemon-reload
  install_member >/dev/null
  cat >$ADOPTED_DROP_IN.part <<END
# etcdutl apply has adopted this service. "etcdutl apply --back" undoes that.
[Service]
Type=notify
NotifyAccess=all
TimeoutStartSec=infinity
Restart=on-failure
RestartSec=5
MemoryDenyWriteExecute=no
Environment=
EnvironmentFile=
EnvironmentFile=$SETTINGS
ExecStart=
ExecStart=/usr/bin/etcd \$DAEMON_ARGS
ReadWritePaths=$(setting ETCD_BACKUP_DIR $SETTINGS | sed 's/%/%%/g; s/.\+/"-&"/' | grep . || echo -/var/lib/etcd)
END
  sync $ADOPTED_DROP_IN.part
  mv $ADOPTED_DROP_IN.part $ADOPTED_DROP_IN
  systemctl daemon-reload
  main_pid >$OUTDATED
  mark switched
}

former_drop_ins() { [ ! -d $KEPT/files$OWN_UNIT.d ] || find $KEPT/files$OWN_UNIT.d -maxdepth 1 -name '*.conf' -printf '%f\n'; }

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
  # Without our programs, only the former etcd has ever had this data. For 3.4, --force confirms that all are stopped.
  [ ! -d /usr/share/etcd-ts ] || output=$(/usr/bin/etcdutl migrate --data-dir "$data" --target-version "$1" 2>&1) ||
    { echo "$output" | grep -q 'stop all of them' && output=$(/usr/bin/etcdutl migrate --data-dir "$data" --target-version "$1" --force 2>&1); } ||
    fail "its data cannot be converted, and ALL MEMBERS ARE STOPPED. To start etcd-ts again, run \"systemctl enable --now etcd\" on every machine. $output"
  [ -z "$(setting ETCD_WAL_DIR "$work/new.env")" ] || [ ! -L "$data/member/wal" ] || rm "$data/member/wal"
  mark downgraded
}

revert() {
  mark reverting
  rm -f $ADOPTED_DROP_IN
  [ ! -f $INSTALLED ] || cut -c67- $INSTALLED | sort -u | while IFS= read -r path; do
    if [ -e "$KEPT/files$path" ]; then cp -a "$KEPT/files$path" "$path.part" && mv "$path.part" "$path"; else rm -f "$path"; fi
  done
  former_drop_ins | while IFS= read -r name; do [ ! -e "$OWN_UNIT.d/$EARLIER$name" ] || mv "$OWN_UNIT.d/$EARLIER$name" "$OWN_UNIT.d/$name"; done
  [ ! -d $KEPT/files/etc/etcd ] || { chown --reference $KEPT/files/etc/etcd /etc/etcd && chmod --reference $KEPT/files/etc/etcd /etc/etcd; }
  # Our package has taken the path of a program in /usr/bin, so the unit starts the copy.
  if [ "$(cat $KEPT/program)" = /usr/bin/etcd ] && ! cmp -s $KEPT/etcd /usr/bin/etcd; then
    { echo $OWN_UNIT; former_drop_ins | sed "s|^|$OWN_UNIT.d/|"; } | while IFS= read -r path; do
      sed -Ei "/^[[:space:]]*[#;]/!s,(=[-@:+!]*|[[:space:]\"'])((/usr)?/bin/etcd|(/usr/bin/)?env etcd)([[:space:]\"']|\$),\1$KEPT/etcd\5," "$path"
    done
    echo "its unit $OWN_UNIT starts $KEPT/etcd, because /usr/bin/etcd now belongs to the package etcd-ts."
  fi
  rm -f $INSTALLED $STAMP $TRIAL
  sync -f /etc
  systemctl daemon-reload
  systemctl --quiet enable etcd
  mkdir -p /etc/etcd
  main_pid >$OUTDATED
  mark reverted
  [ "$(main_pid)" != 0 ] || systemctl start --no-block etcd
}

# Prints what "etcdutl adopt" needs to know besides the files that it reads.
describe_etcd() {
  echo "pid $(main_pid)"
  echo "version $(go_version "$(main_pid)")"
  echo "uid $(id -u etcd 2>/dev/null || true)"
  [ ! -e $INSTALLED ] && [ ! -e $KEPT/phase ] || echo managed
  command -v dpkg >/dev/null || echo no-dpkg
  systemctl show --property LoadState,FragmentPath,DropInPaths,EnvironmentFiles etcd | sed 's/^/unit /'
  find /proc -maxdepth 2 -name comm -exec grep -slx etcd {} + 2>/dev/null | cut -d/ -f3 | while read -r pid; do
    echo "process $pid"
    for link in exe cwd; do echo "link $pid/$link $(readlink "/proc/$pid/$link")"; done
  done
}

# is_newer_than_process FILE
is_newer_than_process() {
  started=$(($(date +%s) - $(cut -d. -f1 /proc/uptime) + $(sed 's/.*) //' "/proc/$(main_pid)/stat" | cut -d' ' -f20) / $(getconf CLK_TCK)))
  [ "$(stat -Lc %Y "$1")" -le $((started + 2)) ] || echo yes
}

echo_if_exists() { [ ! -e "$1" ] || echo "$1"; }
