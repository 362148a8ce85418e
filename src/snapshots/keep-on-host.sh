# Saves and verifies a snapshot that stays on this host. Arguments: those of use-member.sh, the file, the KiB that must be free, the seconds for
# etcd, and the size of the database.

. ../observe/use-member.sh

file=$1 needed=$2 deadline=$3 expected=$4 directory=${1%/*}
point_to_member
(umask 022; mkdir -p -- "${directory%/*}")
mkdir -p -- "$directory"
for left in "$directory"/.saving.*; do [ -d "/proc/${left##*.}" ] || rm -rf -- "$left"; done
free=$(df -Pk "$directory" | { read -r _; read -r _ _ _ free _; echo "$free"; })
if [ "${free:-$needed}" -lt "$needed" ]; then echo "$((free / 1024)) MiB free for $directory, $((needed / 1024)) MiB needed" >&2; exit 3; fi
folder=$directory/.saving.$$
trap 'rm -rf -- "$folder"' EXIT
trap 'exit 1' HUP INT TERM PIPE
mkdir -- "$folder"
report_growth "$expected" "$folder"
timeout -k 5 "$deadline" "$etcdctl" snapshot save "$folder/db" >"$folder/log" 2>&1 || { tail -n 20 "$folder/log" >&2; exit 4; }
end_report
set -- "$folder/db"
. ./verify-checksum.sh
move_file "$1" "$file"
