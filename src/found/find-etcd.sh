# Lists every etcd that runs on the host, and how it was set up. The facts come from the process itself, because its files may have changed
# since it started. Prints lines "NAME VALUE", and the line "process PID" before those of each process. Reads no private key, except for the
# line that tells that it is one. processes.ts parses the output. Argument: a directory with further certificates, or empty.

also=$1
same_file() { [ "$(stat -Lc '%d:%i' "$1" 2>/dev/null)" = "$(stat -Lc '%d:%i' "$2" 2>/dev/null)" ]; }
encoded() { base64 -w 0 | { read -r text || :; [ -z "$text" ] || echo "$1 $text"; }; }
lines_of() { tr '\0' '\n' 2>/dev/null <"$1" || :; }
# Prints a YAML file with plain line ends and without quotes. Go's parser also reads CR, a byte-order mark and UTF-16.
yaml_text() { { cat -- "$1" 2>/dev/null || :; echo; } | sed -E '1s/^(\xef\xbb\xbf|\xff\xfe|\xfe\xff)//; s/[\x00"\x27]//g; s/\r$//; s/\r/\n/g'; }
# Prints the values of the keys that match an expression, in a file of YAML or JSON. A value may be in the line after its key.
yaml_values() { # file, expression
  yaml_text "$1" | sed -E 's/(^|[[:space:]]+)#.*//; s/[,{}]/\n/g' | sed -nE "
    :key
    s/^[[:space:]]*${2}[[:space:]]*:[[:space:]]*//I; T
    /^([>|][-+]?)?[[:space:]]*\$/{n; /:([[:space:]]|\$)/b key;}
    s/^[[:space:]]+|[[:space:]]+\$//g; /./p"
}
runs_etcd() { # manifest
  yaml_text "$1" | grep -qaE '^[[:space:]]*(-[[:space:]]+)?(image:.*[/ ]etcd[:@]|etcd[[:space:]]*$|command:.*etcd)'
}
# Prints the values of the settings whose names end like this expression, from arguments, variables and the configuration file.
values_of() {
  lines_of "$process/cmdline" | sed -nE "/^-[a-z-]*$1\$/{n;p;d;}; s/^-[a-z-]*$1=//p"
  environment | sed -nE "s/^ETCD_[A-Z_]*$(printf %s "$1" | tr 'a-z-' 'A-Z_')=//p"
  [ -z "$config" ] || yaml_values "$config" "[a-z-]*$1"
}
absolute() { case $1 in /*) echo "$1" ;; *) echo "${cwd%/}/$1" ;; esac; }
# The key of a CA lies beside the file itself, not beside a link to it. An absolute link of a container starts at its own root.
with_target() {
  for _ in 1 2 3 4 5; do
    echo "$1"
    target=$(readlink "$root$1") || return 0
    case $target in /*) set -- "$target" ;; *) set -- "$(realpath -m ${root:+-s} -- "$(dirname -- "${1%/*}/$target")")/${target##*/}" ;; esac
  done
}
# A purge of a package may delete the account, and systemd deletes a dynamic one when its unit stops.
is_transient() { # account
  [ -z "$own_unit" ] || [ "$(property "$own_unit" DynamicUser)" != yes ] || return 0
  { cat /var/lib/dpkg/info/*etcd*.postrm; rpm -qf --scripts "$program"; } 2>/dev/null | grep -E 'deluser|userdel' | grep -qE "[ \"']($1|\\$.*)([ \"';]|\$)"
}
. ./unit-facts.sh
# Without the capability CAP_SYS_PTRACE, as in some containers, root may read only the name and the arguments of another user's process.
environment() {
  if [ "$executable" ]; then lines_of "$process/environ"; elif [ "$own_unit" ]; then environment_of_unit "$own_unit"; fi
}
# Whatever its program is called, an etcd has locked its database.
candidates() {
  grep -lsxE 'etcd([-._]?v?[0-9].*)?|k3s.*|rke2.*|k0s.*|pd-server' /proc/[0-9]*/comm | cut -d / -f 3
  sed -n 's/.* FLOCK .* \([1-9][0-9]*\) [^ ]*:[0-9]* .*/\1/p' /proc/locks 2>/dev/null | sort -u | while read -r holder; do
    if readlink "/proc/$holder/exe" >/dev/null; then grep -qsE '/member/snap/db( \(deleted\))?$' "/proc/$holder/maps" || continue
    else grep -qsaE 'etcd|-listen-client-urls' "/proc/$holder/comm" "/proc/$holder/cmdline" || continue; fi
    echo "$holder"
  done
}
manifests=$(yaml_values /var/lib/kubelet/config.yaml staticPodPath)

for pid in $(candidates | sort -un); do
  process=/proc/$pid
  executable=$(readlink "$process/exe") || :
  program=${executable:-$(lines_of "$process/cmdline" | head -n 1)}
  case /$program in
  / | */etcdctl | */etcdutl) continue ;;
  */sh | */bash | */dash | */busybox) continue ;; # A script with the name of etcd, see wrapper_of
  esac
  # A proxy is no member.
  case $(lines_of "$process/cmdline" | sed -n 2p) in gateway | grpc-proxy) continue ;; esac
  control=$(control_group_of "$process") own_unit=''
  # The units of a user's own systemd are unknown to that of the host.
  case $control in */user@*.service/*) ;; *.service) own_unit=${control##*/} ;; esac
  echo "process $pid"
  if [ "$executable" ]; then
    runnable=$process/exe cwd=$(readlink "$process/cwd") || :
  else
    echo 'hidden yes'
    program=$(command -v "$program" || echo "$program")
    runnable=$program cwd=$([ -z "$own_unit" ] || property "$own_unit" WorkingDirectory | sed 's/^[!-]//')
  fi
  echo "executable $program"
  echo "cwd ${cwd:=/}"
  # A program that only contains etcd could take --version for a command to start.
  comm=$(cat "$process/comm" 2>/dev/null) || :
  case $comm in
  k3s* | rke2* | k0s* | pd-server) ;;
  *)
    if [ "${comm#etcd}" != "$comm" ] || grep -qsaF /etcdmain. "$runnable"; then
      echo "version $(timeout 5 "$runnable" --version 2>/dev/null </dev/null | sed -n 's/^etcd Version: //p')"
    else echo 'embedded yes'; fi ;;
  esac
  echo "account $(stat -c '%U:%G' "$process")"
  ! is_transient "$(stat -c %U "$process")" || echo 'transient yes'
  { read -r stat <"$process/stat"; } 2>/dev/null || stat=''
  # shellcheck disable=SC2086 # Numbers and a letter
  set -- ${stat##*) }
  echo "parent $(cat "/proc/${2:-0}/comm" 2>/dev/null)"
  read -r uptime _ </proc/uptime
  echo "up $((${uptime%.*} - ${20:-0} / $(getconf CLK_TCK)))"
  # In a container, the process has another root directory.
  root=$process/root
  if [ -z "$executable" ] || same_file "$root/" /; then root=''; else echo "root $root"; fi
  encoded arguments <"$process/cmdline"
  environment | grep '^ETCD_' | encoded environment || :
  environment | sed -nE 's/^GO(MAXPROCS|GC|MEMLIMIT)=./tuning Environment=&/p'
  # A container's paths mean nothing on the host. The URL of a proxy may contain a password.
  [ "$root" ] || environment | sed -nE 's/^(GODEBUG|SSL_CERT_(FILE|DIR))=[^ "%]+$/tuning Environment=&/p'
  environment | sed -nE 's/^((HTTPS?|ALL)_PROXY|(https?|all)_proxy)=..*/proxy \1/p'
  echo "cgroup $control"
  case ${control##*/} in
  *.service) [ -z "$own_unit" ] || unit_facts "$own_unit" "$control" ;;
  *docker* | *libpod*)
    wrapper=$(wrapper_of)
    [ -z "$wrapper" ] || unit_facts "$wrapper" "$(control_group_of "/proc/$(property "$wrapper" MainPID)")" ;;
  esac
  config=$({ environment | sed -n 's/^ETCD_CONFIG_FILE=//p'; lines_of "$process/cmdline" | sed -n '/^--*config-file$/{n;p;}; s/^--*config-file=//p'; } | tail -n 1)
  if [ "$config" ]; then
    case $config in /*) ;; *) config=${cwd%/}/$config ;; esac
    config=$root$config
    encoded config <"$config" 2>/dev/null || :
    if edited=$(stat -Lc %Y "$config" 2>/dev/null); then echo "config-age $(($(date +%s) - edited))"; fi
  fi
  if grep -q '/snap/db (deleted)$' "$process/maps" 2>/dev/null && ! grep -q '/snap/db$' "$process/maps"; then echo 'deleted yes'; fi
  database=$(sed -n 's|^[^/]*\(/.*/member/snap/db\)$|\1|p' "$process/maps" 2>/dev/null | head -n 1)
  if [ "$database" ] && same_file "$root$database" "$database"; then echo "data ${database%/member/snap/db}"; fi
  [ "$root" ] || values_of '(data|wal)-dir' | while read -r folder; do
    above=$(dirname -- "$(absolute "$folder")")
    while [ "$above" ]; do
      [ ! -L "$above" ] || echo "link $above $(readlink -f "$above")"
      above=${above%/*}
    done
  done
  { echo "${database%/member/snap/db}"; values_of wal-dir | sed -nE 's,/*$,,; s,/member(/wal)?$,,; \,^/,p'; } | while read -r above; do
    while above=${above%/*}; [ "$above" ]; do
      case $(stat -Lc %A "$above" 2>/dev/null) in *[-T]) echo "closed $above" ;; esac
    done
  done
  # The first records of its log have the IDs of cluster and member, for the case that it does not answer.
  # shellcheck disable=SC2012 # What the links point to
  log=$(ls -l "$process/fd" 2>/dev/null | sed -n 's/.* \([0-9]*\) -> .*\.wal$/\1/p' | head -n 1)
  [ -z "$log" ] || head -c 256 "$process/fd/$log" 2>/dev/null | encoded log
  # The kubelet starts every file of this directory whose name does not begin with a dot.
  for folder in /etc/kubernetes/manifests "$manifests"; do
    [ -n "$folder" ] && [ -d "$folder" ] || continue
    for file in "$folder"/*; do
      if [ -f "$file" ] && runs_etcd "$file"; then
        echo "manifest $file"; encoded pod <"$file"
      fi
    done
  done | sort -u
  # The container has its own etcdctl; those of the host may be scripts.
  for tool in "$root$(dirname -- "$program")" "$root/usr/local/bin" "$root/usr/bin" /usr/local/bin /usr/bin /opt/etcd/bin /opt/bin /usr/local/etcd/bin /usr/local/sbin /usr/sbin; do
    if [ -x "$tool/etcdctl" ] && head -c 4 "$tool/etcdctl" | grep -q ELF; then echo "etcdctl $tool/etcdctl"; break; fi
  done
  # Like its configuration file, etcd reads its CAs only when it starts.
  values_of ca-file | while read -r file; do
    if [ "$file" ] && edited=$(stat -Lc %Y "$root$(absolute "$file")" 2>/dev/null); then echo "config-age $(($(date +%s) - edited))"; fi
  done
  values_of crl-file | sort -u | while read -r list; do
    file=$root$(absolute "$list")
    if [ -f "$file" ] && [ -r "$file" ]; then echo "revocations $list $(base64 -w 0 "$file")"; fi
  done
  folders=$(values_of '(cert|key|ca)-file' | while read -r file; do [ -z "$file" ] || with_target "$(absolute "$file")"; done | sed 's|/[^/]*$||')
  for folder in $(printf '%s\n' "$folders" /etc/kubernetes/pki /etc/etcd/pki /etc/etcd/ca "$also" | sort -u); do
    [ "$folder" ] || continue
    # Our own directory is on the host, not in the container.
    if [ "$folder" = "$also" ]; then at=$folder; else at=$root$folder; fi
    for file in "$at"/*; do
      [ -f "$file" ] && [ "$(stat -Lc %s "$file")" -lt 65536 ] || continue
      # A host often mounts its own file into the container.
      seen=$file
      ! same_file "$file" "${file#"$root"}" || seen=${file#"$root"}
      if grep -q 'PRIVATE KEY' "$file" 2>/dev/null; then echo "key $seen"; fi
      # One file may have both.
      if grep -q 'BEGIN CERTIFICATE' "$file" 2>/dev/null; then
        echo "certificate $seen $(sed -n '/BEGIN CERTIFICATE/,/END CERTIFICATE/p' "$file" | base64 -w 0)"
      fi
    done
  done
done
