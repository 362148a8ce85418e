# Files that systemd reads in addition to the unit. It reads new ones at its next reload, and a restart reloads first if necessary. Takes
# `$unit` and `$service`.
section drop-ins
loaded=${unit#*"$nl"DropInPaths=}; [ "$loaded" != "$unit" ] || loaded=''
patterns=''
for from in "$service.service.d" service.d; do
  for at in /etc/systemd/system.control /run/systemd/system.control /run/systemd/transient /run/systemd/generator.early /etc/systemd/system /run/systemd/system /run/systemd/generator /usr/local/lib/systemd/system /usr/lib/systemd/system /lib/systemd/system /run/systemd/generator.late; do
    patterns="$patterns $at/$from/*.conf"
  done
done
set --
for path in $patterns ${loaded%%"$nl"*}; do
  [ -e "$path" ] || continue
  case " $* " in *" $path "*) ;; *) set -- "$@" "$path" ;; esac
done
own_lines() { echo "file $1"; head -c 65536 "$1" | sed "$2" || :; echo; }
for path do own_lines "$path" 's/^/|/; s#://[^/@[:space:]]*@#://@#g'; done
section environment-files
if [ $# -gt 0 ]; then
  # systemd replaces %N and the like, but prints the result only after its next reload.
  named="/^[[:space:]]*EnvironmentFile[[:space:]]*=/{s/^[^=]*=[[:space:]]*-\{0,1\}//; s/%[Np]/$service/g; s/%n/$service.service/g; s/%E/\/etc/g; p;}"
  # Prints only variables that etcd reads, because others may be secrets. An old systemd prints EnvironmentFile= instead of
  # EnvironmentFiles=.
  for path in $(sed -n "$named" "$@"; echo "$unit" | sed -n 's/^EnvironmentFiles*=\(.*\) (ignore_errors=[a-z]*)$/\1/p'); do
    [ ! -f "$path" ] || own_lines "$path" '/^[[:space:]]*\(ETCD_\|GOMAXPROCS=\)/!d; s/^/|/'
  done
fi
section packages
# dpkg keeps this script until the package is purged.
[ ! -e /var/lib/dpkg/info/etcd-server.postrm ] || dpkg-query -W -f '${Package} ${Status}\n' etcd-server 2>/dev/null || :
section kubeadm
if command -v kubeadm >/dev/null || [ -e /opt/bin/kubeadm ]; then echo installed; fi
