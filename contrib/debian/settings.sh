# Reads the settings of etcd.service. The release copies this file into each script that sources it, because
# preinst runs before any file of the package exists.

# Prints the last value that standard input gives to a flag (such as data-dir) or to its variable.
assigned() {
  variable=ETCD_$(echo "$1" | tr 'a-z-' 'A-Z_')
  tr -d '\r' | grep -v '^[[:space:]]*[#;]' |
    grep -oE "(^|[[:space:]\"'=])(--?$1(=|[[:space:]]+)|$variable[[:space:]]*=[[:space:]]*)(\"[^\"]*\"|'[^']*'|[^[:space:]\"']+)" |
    sed -E "s/^.?(--?$1|$variable)[[:space:]=]+//" | tr -d "\"'" | grep -v '^\$' | tail -n 1
}

# Prints the value of a flag, from the configuration file, /etc/default/etcd, or the administrator's unit files.
setting() {
  unit=/etc/systemd/system/etcd.service
  sources=$(for file in "$unit" "$unit".d/*.conf /etc/default/etcd; do [ ! -f "$file" ] || { cat "$file" && echo; }; done)
  config=$(printf '%s\n' "$sources" | assigned config-file)
  if [ -z "$config" ]; then
    printf '%s\n' "$sources" | assigned "$1"
  elif [ -f "$config" ]; then
    tr -d "\r\"'" <"$config" | sed -nE "s/[[:space:]]+#.*//; s/[[:space:],]+\$//; s/^[[:space:]]*$1:[[:space:]]*//p" | tail -n 1
  fi
}

data_dir() {
  directory=$(setting data-dir)
  echo "${directory:-/var/lib/etcd/default}"
}

# Prints the command of etcd.service if the administrator's unit files make it start another program than this package's.
other_command() {
  for top in /usr/local/lib /run /etc; do unit=$top/systemd/system/etcd.service && [ ! -f $unit ] || own=$unit; done
  for file in "${own-}" /usr/lib/systemd/system/etcd.service.d/*.conf /etc/systemd/system/etcd.service.d/*.conf; do
    [ ! -f "$file" ] || { tr -d '\r' <"$file" && echo; }
  done | sed -e :join -e '/\\$/{N; s/\\\n/ /; b join}' | sed -n 's/^[[:space:]]*ExecStart[[:space:]]*=[[:space:]]*//p' | tail -n 1 |
    if [ -e /usr/local/bin/etcd ] || [ -e /usr/local/sbin/etcd ]; then cat; else sed -E 's,^((/usr)?/bin/env +)?etcd( |$),/usr/bin/etcd ,'; fi |
    grep -vE "(^|[-@:+![:space:]\"'])(/usr)?/bin/etcd([[:space:]\"']|\$)" | sed 's/[[:space:]]\{1,\}-.*//' || true
}
