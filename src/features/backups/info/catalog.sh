# Reads the description (.info) beside each backup. It has lines `field=value`, and the last line of a field counts.

# shellcheck disable=SC2034,SC2154 # The settings file and the scripts that source this set and use variables
. ../../../host/shell/sync-files.sh
read_info() { # backup without its ending
  i_time='' i_revision=0 i_keys='' i_hash='' i_compacted='' i_release='' i_cluster='' i_suspect='' i_failed='' i_tested='' i_copied='' i_kept=''
  i_v2='' i_all_keys='' i_interim='' i_default=''
  [ -e "$1.info" ] || return 0
  while IFS='=' read -r field value; do
    case $field in
    time) i_time=$value ;; revision) i_revision=$value ;; keys) i_keys=$value ;; hash) i_hash=$value ;; compacted) i_compacted=$value ;;
    release) i_release=$value ;; cluster) i_cluster=$value ;; suspect) i_suspect=$value ;; failed) i_failed=$value ;;
    tested) i_tested=$value ;; copied) i_copied=$value ;; kept_until) i_kept=$value ;; v2) i_v2=$value ;;
    all_keys) i_all_keys=$value ;; interim) i_interim=$value ;; default) i_default=$value ;;
    esac
  done <"$1.info"
  # Without a hash, the test of an earlier release may have compared no keys.
  [ "$i_all_keys$i_hash" ] || i_tested=''
}
is_good() { [ -z "$i_suspect$i_failed" ]; }
record() { # backup without its ending, lines
  described=$1.info; shift
  [ ! -e "$described" ] || { printf '%s\n' "$@" >>"$described" && sync_files "$described"; }
}

# Sets `stamp` to the digits of a time, or of the time at the start of a name.
stamp_of() {
  stamp=${1%%Z*}
  while [ "$stamp" != "${stamp#*[!0-9]}" ]; do stamp=${stamp%%[!0-9]*}${stamp#*[!0-9]}; done
  stamp=${stamp:-0}
}
is_future() { stamp_of "$1"; [ "$stamp" -gt "$horizon" ]; }
read_clock() { horizon=$(date -u -d '15 minutes' +%Y%m%d%H%M%S); }
read_clock

# Hosts may share the directory, so the name of each file ends with its node. A host leaves the files of the other nodes alone. Those of a
# former node count as its own, so that they expire too.
is_own() { case " ${other_nodes:-} " in *" $1 "*) return 1 ;; esac; } # node
by_date() { # directory of one cluster. Prints the names of this host's backups, the latest first
  for listed in "$1"/[0-9]*Z-*.info; do
    listed=${listed##*/}; listed=${listed%.info}
    if is_own "${listed#*Z-}" && [ -e "$1/$listed.db" ]; then echo "$listed"; fi
  done | sort -r
}
# The revision shows which data is newer, also if a clock was wrong.
good_by_revision() { # directory of one cluster
  for listed in $(by_date "$1"); do
    read_info "$1/$listed"
    if ! is_good; then continue; elif is_future "$listed"; then echo "$i_revision 0 $listed"; else echo "$i_revision 1 $listed"; fi
  done | sort -k1,1nr -k2,3r | cut -d ' ' -f 3
}
newest_good() { good_by_revision "$1" | sed -n 1p; }
last_tested() { # directory of one cluster
  for listed in $(by_date "$1"); do
    read_info "$1/$listed"
    if is_good && [ "$i_tested" ] && ! is_future "$i_tested"; then echo "$i_tested $listed"; fi
  done | sort | sed -n '$s/.* //p'
}

# The directory for the cluster that this host belongs to. Its members need not answer. Empty if it is unknown.
present_folder() {
  if [ -e "$formed" ]; then sed -n "s|.*\"clusterId\": *\"0*\([0-9a-f][0-9a-f]*\)\".*|$directory/\1|p" "$formed"; return; fi
  # shellcheck disable=SC2012 # The names are hexadecimal
  ls -dt "$directory"/*/ 2>/dev/null | while read -r listed; do
    # Another cluster may use the same directory.
    grep -hs '^cluster=' "$listed"*.info | grep -qvxF "cluster=$cluster" || { echo "${listed%/}"; break; }
  done
}
