# Arguments: those of use-member.sh, the URL of another member or empty, the peer certificate and its key, all replaced files.
# Hard links in a directory beside the files keep the previous versions, so that a rename restores them.

. ../observe/use-member.sh

other=$1 peer_cert=$2 peer_key=$3 sides=; shift 3
# The lock kills this script if the controller dies. Then no trap runs, and the lock removes what this note lists.
note=${ed_lock_dir:+$ed_lock_dir/temps.$$.former}
# shellcheck disable=SC2086 # One path a word
forget() { rm -rf -- $sides ${note:+"$note"}; }
trap forget EXIT
trap 'exit 1' HUP INT TERM PIPE
side_of() { side=${1%/*}/.former.etcd-deploy.$$; }
keep_previous() { # all replaced files; keeps those that belong to `side`
  for file do
    shift
    if [ "${file%/*}" = "${side%/*}" ] && [ -e "$file" ]; then set -- "$@" "$file"; fi
  done
  [ $# = 0 ] || ln -- "$@" "$side/" 2>/dev/null || { rm -f -- "$side"/*; cp -p -- "$@" "$side/"; }
}
for path do
  side_of "$path"
  case " $sides " in *" $side "*) continue ;; esac
  [ -z "$note" ] || printf '%s\n' "$side" >>"$note"
  [ ! -e "$side" ] || rm -rf -- "$side"
  mkdir -m 700 -- "$side"; sides="$sides $side"
  keep_previous "$@"
done
install_files
restore() { for side in $sides; do set -- "$side"/*; [ ! -e "$1" ] || mv -f -t "${side%/*}" -- "$@"; done; }
. ./scripts/three-tries.sh
status() { etcdctl_soon endpoint status; }
# This tests only whether the other member accepts our certificate, so its own certificate need not be valid.
status_of_other() (
  export ETCDCTL_ENDPOINTS="$other" ETCDCTL_CERT="$1" ETCDCTL_KEY="$2" ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true
  status
)
reject() { restore; echo "#@ rejected-by $1"; printf '%s\n' "$output" >&2; exit 1; }
point_to_member
expect_small_answers
three_tries status || reject etcdctl
[ "$other" ] || exit 0
side_of "$peer_cert"
old_cert=$side/${peer_cert##*/} old_key=$side/${peer_key##*/}
[ -e "$old_cert" ] && [ -e "$old_key" ] || exit 0
three_tries status_of_other "$peer_cert" "$peer_key" && exit 0
# If the previous certificate fails too, the cause is something else, such as a firewall between the members.
new_output=$output
three_tries status_of_other "$old_cert" "$old_key" || exit 0
output=$new_output; reject "the member at $other"
