# Reads the whole host; parse/host.ts parses the output. Sections begin with a line `#@ name`. The script runs several times in every run,
# on all hosts, so it prefers the shell's own functions: each call of sed or cut costs more than the rest of its line.
# Whatever a query writes to stderr is reported as its failure, except that a file or process does not exist. So discard an error only where
# another query takes over, or for the files of a process, which even root may be unable to read.

section() { printf '#@ %s\n' "$1"; printf '@ %s\n' "$1" >&2; }
# Sets `shown` to the answer of `systemctl show`, or ends the probe. systemd does not answer for a moment while it executes itself again.
ask_systemd() {
  shown=$nl
  command -v systemctl >/dev/null || return 0
  shown=$nl$(systemctl show "$@" 2>/dev/null) || :
  case $shown in *=*) return 0 ;; esac
  shown=$nl$(sleep 1; systemctl show "$@" 2>&1) && case $shown in *=*) return 0 ;; esac
  section systemd-silent
  read -r init </proc/1/comm || init=unknown
  printf '.%s\n' "$init" "${shown#"$nl"}"
  exit 0
}
. ./disk-wait.sh
# With a leading dot, a file called "#@ unit" begins no section.
entries() {
  # Anything else in place of the directory must not seem empty.
  if [ -d "$1" ]; then set -- "$1"/.[!.]* "$1"/..?* "$1"/*; fi
  left=20000
  for entry do
    [ -e "$entry" ] || [ -L "$entry" ] || continue
    entry=${entry##*/}
    case $entry in *[[:cntrl:]]*) entry="${entry%%[[:cntrl:]]*}?" ;; esac
    printf '.%s\n' "$entry"
    left=$((left - 1)); [ "$left" -gt 0 ] || break
  done
}
service=$1 user=$2 group=$3 admin=$4 data=$5 wal=$6 config=$7
text=$8 hashed=$9 known=${10} settled=${11} encoded=${12} ports=${13} metrics=${14} bin=${15} record=${16} required=${17} written=${18}
nl='
' running='' listening=''
if [ "$settled" ]; then echo "$settled"; else
section login; id -u
. ./recorder.sh
section system
system=$(uname -s -m); echo "${system%% *}"; echo "${system##* }"
ask_systemd -p Version -p Environment; manager=$shown
case $manager in
*"$nl"Version=[0-9]*) systemd=${manager#*"$nl"Version=} ;;
"$nl") systemd='' ;;
*) systemd=$(systemctl --version) || :; systemd=${systemd#systemd } ;;
esac
echo "${systemd%%[!0-9]*}"
section names
{ read -r name </proc/sys/kernel/hostname && echo "$name"; } 2>/dev/null || hostname 2>/dev/null || :
# This fails if the name does not resolve, and the host then has no further name.
hostname -f 2>/dev/null || :
. ./manager-settings.sh
. ./sudo-path.sh
fi
section addresses
if command -v ip >/dev/null; then
  ip -o addr show scope global | sed -n 's/\\.*//; s/^[0-9]*: *\([^ @]*\)[^ ]* .*inet6\{0,1\} \([0-9a-f.:/]*\)\(.*\)/\2 \1\3/p'
else
  grep -B1 -h '/32 host LOCAL' /proc/net/fib_trie | sed -n 's/.*|-- \([0-9.]*\)$/\1/p' | sort -u || :
  sed -n 's/^\([0-9a-f]\{32\}\) .. .. 00 .. *\([^ ]*\)$/\1 \2/p' /proc/net/if_inet6 || :
fi
section sources
# Routes name the address from which the host connects, which may be a secondary one, or one on the loopback device.
if command -v ip >/dev/null; then
  # A kernel may lack IPv6, and has no table before its first route. Without `src`, the usual addresses count.
  { ip route show; exec ip -6 route show; } 2>/dev/null | sed -n 's/.* dev \([^ ]*\).* src \([^ ]*\).*/\2 \1/p'
fi
section accounts
account=$(getent passwd "$user") && echo user || :
groups=$nl$(getent group "$group" "$admin") || :
case $groups in *"$nl$group:"*) echo group ;; esac
case $groups in *"$nl$admin:"*) echo admin-group ;; esac
section unit
ask_systemd "$service.service" -p LoadState,ActiveState,SubState,Result,MainPID,NRestarts,UnitFileState,FragmentPath,NeedDaemonReload,DropInPaths,EnvironmentFiles,Requires,User,Group,SupplementaryGroups,RequiredBy,RequisiteOf,BoundBy,ConsistsOf,PropagatesStopTo
unit=$shown
echo "$unit"
pid=${unit#*"$nl"MainPID=}; pid=${pid%%"$nl"*}
case $pid in '' | *[!0-9]*) pid=0 ;; esac
if [ "$pid" -gt 0 ] && [ -r "/proc/$pid/environ" ]; then
  running=yes
  section process
  echo "exe=$(exec readlink "/proc/$pid/exe" 2>/dev/null)"
  # etcd keeps using a deleted database until it stops. While it replaces the file itself, it has both open.
  if grep -q '/snap/db (deleted)$' "/proc/$pid/maps" 2>/dev/null; then
    grep -q '/snap/db$' "/proc/$pid/maps" || echo deleted=yes
  fi
  { read -r stat <"/proc/$pid/stat"; } 2>/dev/null || stat=''
  # shellcheck disable=SC2086 # Numbers and a letter
  set -- ${stat##*) }
  echo "startedAt=${20:-}"
  read -r uptime _ </proc/uptime; echo "uptime=$uptime"
  # A process whose first thread has ended cannot be asked, and systemd still waits for it.
  case $unit in *"$nl"ActiveState=deactivating*) is_ending=yes ;; *) is_ending='' ;; esac
  if [ "$is_ending" ] || [ "${1:-}" = Z ]; then ! waits_for_disk "$pid" || echo unkillable=yes; fi
  section environment
  # The address of a proxy may contain a password, so only the name of such a variable leaves the host.
  tr '\0' '\n' <"/proc/$pid/environ" | sed -n '
    /^ETCD_/{p;d;}; /^DEPLOYED_/p; /^GOMAXPROCS=/p; /^UNIT_CHECKSUM=/p
    s/^\([A-Za-z]*_[Pp][Rr][Oo][Xx][Yy]\)=..*/\1=set/p' || :
  . ./next-start.sh
else
  # Another etcd may use our ports or data, under a unit with another name.
  section others
  # Every process that uses the data has locked its database. This also finds K3s, and an etcd in a container.
  database=''
  [ ! -e "$data/member/snap/db" ] || database=$(stat -c %i "$data/member/snap/db") || :
  holder=${database:+$(sed -n "s/.* FLOCK .* \([1-9][0-9]*\) [^ ]*:$database .*/\1/p" /proc/locks | head -n 1)}
  # Another file system may have a file with the same inode number.
  if [ "$holder" ] && readlink "/proc/$holder/exe" >/dev/null 2>&1; then grep -qs '/snap/db$' "/proc/$holder/maps" || holder=''
  elif [ "$holder" ]; then grep -qsaE 'etcd|-listen-client-urls' "/proc/$holder/comm" "/proc/$holder/cmdline" || holder=''; fi
  listed=' '
  for comm in ${holder:+"/proc/$holder/comm"} $(grep -lsxE 'etcd([-._]?v?[0-9].*)?' /proc/[0-9]*/comm); do
    other=${comm%/comm}
    case $listed in *" $other "*) continue ;; esac
    listed="$listed$other "
    [ "$other" != "/proc/$pid" ] || continue
    # The first thread leaves its control group when it ends, while others may still hang.
    other_unit=$(sed -n 's/.*[:/]\([^/]*\.[^/]*\)$/\1/p' "$other/cgroup" "$other"/task/*/cgroup 2>/dev/null | head -n 1)
    echo ".${other##*/} $other_unit"
    ! grep -qs '^# Managed by etcd-deploy for cluster ' "/etc/systemd/system/$other_unit" || echo 'managed yes'
    [ "$other" != "/proc/$holder" ] || echo "folder $data/member"
    [ "$other_unit" != "$service.service" ] || ! waits_for_disk "${other##*/}" || echo 'unkillable yes'
    # shellcheck disable=SC2012 # What the links point to
    ls -l "$other/fd" 2>/dev/null |
      sed -n 's/.* -> socket:\[\([0-9]*\)\]$/socket \1/p; s/.* -> \(\/.*\/member\)\/.*/folder \1/p' | sort -u
    # On some systems, even root cannot list the open files of a process.
    { tr '\0' '\n' <"$other/environ"; tr '\0' '\n' <"$other/cmdline"; } 2>/dev/null |
      sed -n 's/\/*$//; s/^ETCD_DATA_DIR=\(\/.*\)/folder \1\/member/p; s/^--*data-dir=\(\/.*\)/folder \1\/member/p'
  done
  # After a change of service.name in the inventory, the previous unit still uses our settings.
  section former-unit
  # shellcheck disable=SC2013 # systemd's own names of units
  for file in $(grep -lsxF "EnvironmentFile=$config/etcd.env" /etc/systemd/system/*.service); do
    [ "${file##*/}" = "$service.service" ] || grep -ls '^# Managed by etcd-deploy for cluster ' "$file" || :
  done
fi
# The first records of the log contain the IDs of the cluster and the member.
section log
log=''
for file in "${wal:-$data}"/member/*.wal "$data"/member/wal/*.wal; do
  [ -f "$file" ] || continue
  log=$file
  # A healthy member reports its ID itself.
  case ${running:+$unit$nl} in *"$nl"ActiveState=active"$nl"*) ;; *) head -c 256 "$log" | base64 -w 0; echo ;; esac
  break
done
[ "$log" ] || echo none
. ./added-settings.sh
. ./dependents.sh
section required-units
for name in $required; do printf '%s %s\n' "$name" "$(systemctl show -p LoadState -- "$name")"; done
section stat
# shellcheck disable=SC2086 # One path a word
stats=$(stat -c '%n|%F|%a|%U|%G|%s|%Y' $hashed $known) || :
printf '%s\n' "$stats"
# Hashing a binary takes long, so that is done only if its size and time are not the recorded ones.
if [ -f "$record" ]; then
  unchanged=' '
  while read -r _ size time path; do
    case $stats$nl in *"$nl$path|regular file|755|root|root|$size|$time$nl"*) unchanged="$unchanged$path " ;; esac
  done <"$record"
  for path in "$bin/etcd" "$bin/etcdctl" "$bin/etcdutl"; do
    case $unchanged in *" $path "*) ;; *) hashed="$hashed $path" ;; esac
  done
fi
section sums
# shellcheck disable=SC2086
sha256sum $hashed || :
section text
# -I: one of these paths may be a program instead of a text file, such as /usr/local/bin/etcdctl. -m: or any other large file.
# shellcheck disable=SC2086
grep -IH -m 20000 '' /dev/null $text || :
for path in $encoded; do [ ! -f "$path" ] || echo "$path:$(base64 -w 0 "$path")"; done
section data; entries "$data"
section wal; [ -z "$wal" ] || entries "$wal"
section config; entries "$config"
section space
# Binaries that exist already need no more space.
[ ! -e "$bin/etcd" ] || bin=''
find_existing() { at=$1; while [ ! -e "$at" ]; do at=${at%/*}; [ "$at" ] || at=/; done; }
set --
for path in "$data" $wal $bin $written; do find_existing "$path"; set -- "$@" "$at"; done
disks=$nl$(stat -f -c '%n %a %f %S %c %d %T' "$@") || :
print_space() { # path, and `root` if the blocks that are reserved for root count
  find_existing "$1"
  disk=${disks#*"$nl$at "}
  [ "$disk" != "$disks" ] || return 0
  # shellcheck disable=SC2086 # Numbers and words
  set -- "$1" "$2" ${disk%%"$nl"*}
  if [ "$2" ]; then blocks=$4; else blocks=$3; fi
  # A file system without a fixed number of inodes, such as btrfs, reports a total of 0.
  path=$1 free=$((blocks * ($5 / 512) / 2)) inodes=$7; [ "$6" != 0 ] || inodes=''
  shift 7
  type=$*; while [ "$type" != "${type#* }" ]; do type=${type%% *}-${type#* }; done
  echo "$path $free $type $inodes"
}
for path in "$data" $wal $bin; do print_space "$path" ''; done
section system-space
for path in $written; do print_space "$path" root; done
section mounts
sed -n 's/^[^ ]* \([^ ]*\) [^ ]* ro[, ].*/\1 ro/p; t; s/^[^ ]* \([^ ]*\) [^ ]* [^ ]*,noexec[, ].*/\1 noexec/p; t; s/^[^ ]* \([^ ]*\) .*/\1/p' /proc/mounts
section links
# On Fedora CoreOS, such links lead from a read-only file system to /var.
for path in /bin /mnt /opt /opt/bin /sbin /srv /usr/local /usr/local/bin /usr/local/sbin /usr/sbin; do
  if [ -L "$path" ] && cd -P "$path" 2>/dev/null; then echo "$path $PWD"; fi
done
# The kernel lists a mount under its real path.
for path in "$data" $wal; do
  if cd -P "$path" 2>/dev/null && [ "$PWD" != "$path" ]; then echo "$path $PWD"; fi
done
cd /
section mount-units
# The name of such a unit is its path. A masked one is no regular file.
for file in /etc/systemd/system/*-member*mount /etc/systemd/system/*/*-member*mount; do [ ! -f "$file" ] || printf '%s\n' "${file##*/}"; done
section fstab
[ ! -r /etc/fstab ] || while read -r device path _ || [ "$device" ]; do
  case "$device $path" in [!#]*' /'*) printf '%s\n' "$path" ;; esac
done </etc/fstab
section listening
# Other programs can use our ports only while our unit is stopped, except for new URLs for metrics. Both reads are slow: these files list
# all sockets, and ss searches all processes.
if [ "$running" ] && [ "$metrics" ] && ! grep -qsF "=$metrics" "$config/etcd.env"; then running=''; fi
[ "$running" ] || listening=$(grep -h ' 0A ' /proc/net/tcp /proc/net/tcp6) || :
echo "$listening"
section holders
in_use=''
[ -z "$listening" ] || for port in $ports; do
  case $listening in *":$(printf %04X "$port") "*) in_use="$in_use${in_use:+ or }sport = :$port" ;; esac
done
# The holders only add to a message, and an old ss lacks -H.
if [ "$in_use" ] && command -v ss >/dev/null; then ss -Hltnp "( $in_use )" 2>/dev/null | sed 's/^/ /' || :; fi
