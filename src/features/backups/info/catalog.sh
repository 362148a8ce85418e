# Reads the description (.info) beside each backup. It has lines `field=value`, and the last line of a field counts.

# shellcheck disable=SC2034,SC2154 # The settings file and the scripts that source this set and use variables
. ../../../host/shell/sync-files.sh
read_info() { # backup without its ending
  described=$1.info; set --
  [ ! -e "$described" ] || while IFS= read -r field; do set -- "$@" "$field"; done <"$described"
  set_info "$@"
}
# The shell reads a file byte by byte, which is too slow for all backups. So this prints an entry for each of them: one word with its name and
# the lines of its description, joined by `|`. Characters that the shell would split or expand become `_`. `tail` may put a name in quotes.
entries() { # directory of one cluster; on stdin, the names of backups
  info_files=$(sed 's/$/.info/')
  # shellcheck disable=SC2086 # One name a word
  [ -z "$info_files" ] || (cd "$1" && tail -v -n +1 -- $info_files) |
    sed 's/[][|*?\\[:space:]]/_/g; /^==>/{ s/^==>["'\''_]*/ /; s/\.info["'\'']*_<==$//; s,/,_,g; }' | tr '\n' '|'
}
read_entry() { # an entry. Also sets `i_name`
  usual_ifs=$IFS IFS='|'
  # shellcheck disable=SC2086 # One line a word
  set -- $1
  IFS=$usual_ifs i_name=$1
  set_info "$@"
}
set_info() { # lines of a description
  i_time='' i_revision=0 i_keys='' i_hash='' i_compacted='' i_release='' i_cluster='' i_suspect='' i_failed='' i_tested='' i_copied='' i_kept=''
  i_v2='' i_all_keys='' i_interim='' i_default=''
  for field; do
    case $field in
    time=*) i_time=${field#*=} ;; revision=*) i_revision=${field#*=} ;; keys=*) i_keys=${field#*=} ;; hash=*) i_hash=${field#*=} ;;
    compacted=*) i_compacted=${field#*=} ;; release=*) i_release=${field#*=} ;; cluster=*) i_cluster=${field#*=} ;;
    suspect=*) i_suspect=${field#*=} ;; failed=*) i_failed=${field#*=} ;; tested=*) i_tested=${field#*=} ;; copied=*) i_copied=${field#*=} ;;
    kept_until=*) i_kept=${field#*=} ;; v2=*) i_v2=${field#*=} ;; all_keys=*) i_all_keys=${field#*=} ;; interim=*) i_interim=${field#*=} ;;
    default=*) i_default=${field#*=} ;;
    esac
  done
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
  for listed in $(by_date "$1" | entries "$1"); do
    read_entry "$listed"
    if ! is_good; then continue; elif is_future "$i_name"; then echo "$i_revision 0 $i_name"; else echo "$i_revision 1 $i_name"; fi
  done | sort -k1,1nr -k2,3r | cut -d ' ' -f 3
}
newest_good() { good_by_revision "$1" | sed -n 1p; }
last_tested() { # directory of one cluster
  for listed in $(by_date "$1" | entries "$1"); do
    case $listed in *'|tested='*) read_entry "$listed" ;; *) continue ;; esac
    if is_good && [ "$i_tested" ] && ! is_future "$i_tested"; then echo "$i_tested $i_name"; fi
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
