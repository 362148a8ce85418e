# Builds the data of a new member in a directory of its own, and changes nothing else. Raises the revision far above that of the snapshot if
# the tool supports it (etcdutl since 3.5.10). Otherwise clients with a watch, such as Kubernetes, would miss changes.
# The snapshot is uploaded, unless an argument after the peer URL names one on this host. Two further arguments are the sizes of a patch that
# replaces its users or deletes its locks.

. ./patch-database.sh

folder=$1 etcdctl=$2 etcdutl=$3 needed=$4 unproven=$5 raise=$6; shift 6
source=${5:-}
# Earlier releases have built the data in member.restoring.
rm -rf -- "$folder" "${folder%/*/*}/member.restoring"
trap 'rm -rf -- "$folder"' EXIT
(umask 077; mkdir -p -- "$folder")
free=$(df -Pk "$folder" | { read -r _; read -r _ _ _ free _; echo "$free"; })
[ "${free:-$needed}" -ge "$needed" ] || { echo "$((free / 1024)) MiB free in ${folder%/*/*}, $((needed / 1024)) MiB needed" >&2; exit 1; }
[ "$source" ] || install_files
[ $# -lt 7 ] || patch_database "$folder/db" "$folder/users" "$6" "$7"
tool=$etcdctl; [ ! -x "$etcdutl" ] || tool=$etcdutl
set -- snapshot restore "${source:-$folder/db}" "--data-dir=$folder/new" "--name=$1" "--initial-cluster=$2" "--initial-cluster-token=$3" \
  "--initial-advertise-peer-urls=$4"
[ -z "$unproven" ] || set -- "$@" --skip-hash-check=true
case $("$tool" snapshot restore --help 2>&1) in *--bump-revision*) set -- "$@" "--bump-revision=$raise" --mark-compacted ;; esac
[ -z "$source" ] || report_growth "$(stat -Lc %s -- "$source")" "$folder/new"
ETCDCTL_API=3 "$tool" "$@" >"$folder/log" 2>&1 || {
  # After a panic, the log ends with the stack, and the reason is above it.
  grep -m 1 -E '^(panic|fatal error):' "$folder/log" >&2 || tail -n 20 "$folder/log" >&2
  exit 1
}
[ -z "$source" ] || end_report
# The directory itself becomes `member`, so that nothing is left to clean up once the data is in place.
mv -- "$folder/new/member"/* "$folder"
rm -rf -- "$folder/new" "$folder/db" "$folder/log"
trap - EXIT
