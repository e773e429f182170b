#!/bin/sh
# Installs the Debian package or the tarball of a release, with the user etcd and the systemd unit. Run this as root.
# On an adopted machine, it only unpacks the programs, and leaves dpkg, the users and the units alone.
# Usage: sh install-package.sh FILE [SECONDS]
#
# It starts and restarts nothing, and changes nothing if the machine has this package already. It tries the new
# programs before it replaces any, and needs none of the installed ones, so it can go back after a broken package.
# SECONDS limits the wait for other users of apt and dpkg, such as the jobs of a machine's first boot.
# If DRY_RUN is set, it ends before its first change. With SURVEY, it also prints what its doctor says of a takeover.
set -eu
. ./machine.sh
umask 022
export LC_ALL=C DEBIAN_FRONTEND=noninteractive

ARCHIVE_UNIT=/usr/local/lib/systemd/system/etcd.service
# Unlike /tmp, this is not on a file system with the option noexec.
UNPACKED=$ARCHIVES/new
NAMES="etcd etcdctl etcdutl"

[ $# = 1 ] || [ $# = 2 ] || fail "usage: sh install-package.sh FILE [SECONDS]"
[ "$(id -u)" = 0 ] || fail "run this script as root"
[ -f "$1" ] || fail "the package $1 does not exist"
package=$(realpath "$1") seconds=${2:-300}
deadline=$(($(date +%s) + seconds))
release=sha256-$(checksum "$package" | cut -c1-16)
if [ "$(head -c 7 "$package" | tr -d '\0')" = '!<arch>' ]; then bin=usr/bin/; else bin=; fi
[ -z "$bin" ] || command -v dpkg >/dev/null || fail "this machine has no dpkg. Use the release's tarball, etcd-VERSION-linux-ARCH.tar.gz"

end_dry_run() { [ -z "${DRY_RUN-}" ] || exit 0; }
is_beside() { [ -n "${SURVEY-}" ] || is_adopted; }
runs() { "$1" --version 2>/dev/null | grep -q '^etcd-ts Version'; }
debian_status() { dpkg-query --show --showformat '${db:Status-Status} ${Version}' "$1" 2>/dev/null || true; }
has_debian_package() { debian_status "$1" | grep -q '^installed '; }

# Repeats a command of apt or dpkg while another one holds their lock.
when_unlocked() {
  until output=$("$@" 2>&1); do
    echo "$output" | grep -qE 'Could not get lock|locked by another process|is locked' || return 1
    [ "$(date +%s)" -lt $deadline ] ||
      fail "another program has been using apt or dpkg for $seconds seconds. Try again when it has finished. $output"
    sleep 1
  done
}

# Unpacks the package, checks that its program runs here, and records that the running member needs a restart.
unpack() {
  trap 'rm -rf $UNPACKED; rmdir --ignore-fail-on-non-empty $ARCHIVES 2>/dev/null || true' EXIT
  rm -rf $UNPACKED
  mkdir -p $UNPACKED
  if [ -n "$bin" ]; then
    dpkg-deb --extract "$package" $UNPACKED || fail "cannot unpack the package: it is corrupt, or $ARCHIVES is full"
  else
    tar --extract --gzip --file "$package" --directory $UNPACKED --strip-components 1 --no-same-owner ||
      fail "cannot unpack the package: it is neither a .deb nor a complete .tar.gz, or $ARCHIVES is full"
    [ -f $UNPACKED/etcd ] && [ -f $UNPACKED/contrib/systemd/etcd.service ] ||
      fail "this is not the tarball of an etcd-ts release. Use etcd-VERSION-linux-ARCH.tar.gz"
  fi
  output=$("$UNPACKED/${bin}etcd" --version 2>&1) ||
    fail "the programs of this package do not run on this machine ($(uname -m)), so it was not installed. $output"
  # An earlier release would ignore the settings that the drop-in names, and so end the backups.
  ! is_beside || "$UNPACKED/${bin}etcd" --help 2>&1 | grep -q ETCD_OVERRIDE_ || fail "an adopted machine needs etcd-ts 0.12.0 or later"
  [ -z "${SURVEY-}" ] || timeout 100 "$UNPACKED/${bin}etcdctl" doctor --takeover --write-out=json || [ $? = 1 ]
  end_dry_run
  if [ "$(main_pid)" != 0 ]; then mkdir -p $OWN && main_pid >$OUTDATED; fi
}

keep_unpacked() {
  sync -f $UNPACKED
  rm -rf "${ARCHIVES:?}/$release"
  mv $UNPACKED "$ARCHIVES/$release"
}

# link TARGET PATH
link() { ln -sfn "$1" "$2.part" && mv -T "$2.part" "$2"; }

# A minimal system may lack a dependency of the package, and the package lists too.
install_dependencies() {
  for name in $(dpkg-deb --field "$package" Depends | sed 's/([^)]*)//g; s/|[^,]*//g; s/,/ /g'); do
    ! has_debian_package "$name" || continue
    end_dry_run
    # One unreachable source fails the update, although another may have the package.
    when_unlocked apt-get update || echo "Warning: apt-get update has failed. $output" >&2
    when_unlocked apt-get install --yes --no-remove --no-install-recommends "$name" ||
      fail "the package needs $name, which apt-get cannot install. $output"
  done
}

remove_archives() {
  for name in $NAMES; do
    case $(readlink "/usr/local/bin/$name") in "$ARCHIVES"/*) rm -f $ARCHIVE_UNIT "/usr/local/bin/$name" ;; esac
  done
  remove_archives_except new
}

remove_archives_except() {
  for old in "$ARCHIVES"/sha256-*; do [ "$old" = "$ARCHIVES/$1" ] || rm -rf "$old"; done
}

install_debian() {
  name=$(dpkg-deb --field "$package" Package) || fail "the package is corrupt. Download it again"
  [ "$name" = etcd-ts ] || fail "this is the package $name, not etcd-ts"
  version=$(dpkg-deb --field "$package" Version)
  if [ "$(debian_status etcd-ts)" != "installed $version" ] || ! runs /usr/bin/etcd; then
    install_dependencies
    unpack
    rm -r $UNPACKED
    # The package would restart an enabled member. With this variable, its calls of systemctl have no effect.
    when_unlocked env SYSTEMD_OFFLINE=1 dpkg --install "$package" || fail "dpkg cannot install the package. $output"
  fi
  end_dry_run
  remove_archives
  systemctl daemon-reload
}

install_archive() {
  ! has_debian_package etcd-ts || fail "this machine has the Debian package of etcd-ts. Use the release's .deb instead of its tarball"
  for name in $NAMES; do
    [ -L "/usr/local/bin/$name" ] || [ ! -e "/usr/local/bin/$name" ] ||
      fail "/usr/local/bin/$name is a program that this script has not installed. Move it away, and try again"
  done
  if [ "$(readlink /usr/local/bin/etcd)" != "$ARCHIVES/$release/etcd" ] || ! runs /usr/local/bin/etcd; then
    unpack
    keep_unpacked
  fi
  end_dry_run

  getent group etcd >/dev/null || groupadd --system etcd
  getent passwd etcd >/dev/null ||
    useradd --system --gid etcd --home-dir /var/lib/etcd --no-create-home --shell /usr/sbin/nologin etcd
  [ -d /var/lib/etcd ] || install -d -o etcd -g etcd -m 0700 /var/lib/etcd
  install -D -m 0644 "$ARCHIVES/$release/contrib/systemd/etcd.service" $ARCHIVE_UNIT.part
  mv $ARCHIVE_UNIT.part $ARCHIVE_UNIT
  mkdir -p /usr/local/bin
  for name in $NAMES; do link "$ARCHIVES/$release/$name" "/usr/local/bin/$name"; done
  sync -f $ARCHIVES
  remove_archives_except "$release"
  systemctl daemon-reload

  # A unit in /etc/systemd/system takes precedence.
  program=$(systemctl show --property ExecStart etcd | sed -n 's|.*{ path=\([^ ]*/etcd\) ;.*|\1|p')
  [ -z "$program" ] || [ "$(realpath -m "$program")" = "$(realpath /usr/local/bin/etcd)" ] ||
    fail "the package is installed, but etcd.service starts $program. Change its ExecStart to /usr/local/bin/etcd"
}

install_beside() {
  unpack
  keep_unpacked
  link "$ARCHIVES/$release/$bin" $PROGRAMS
  sync -f $ARCHIVES
  remove_archives_except "$release"
}

if is_beside; then
  install_beside
elif [ "$(main_pid)" != 0 ] && etcd --version >/dev/null 2>&1 && ! runs etcd; then
  fail "another etcd is running on this machine. To replace it, see migrating-from-etcd.md"
elif [ -n "$bin" ]; then
  install_debian
else
  install_archive
fi
