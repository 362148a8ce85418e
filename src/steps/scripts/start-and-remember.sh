# Starts a member in a bootstrap, and installs the formed marker once all members have started. The IDs of all members follow the other
# arguments. The member list shows the client URLs of a member only after it has published them, which needs quorum.
. ./member-functions.sh

all_started() {
  left=$#
  while IFS=, read -r id _ _ _ clients _; do
    case $clients in *://*) ;; *) continue ;; esac
    case " $* " in *" $id "*) left=$((left - 1)) ;; esac
  done <<LIST
$(exec_etcdctl_soon member list 2>/dev/null)
LIST
  [ "$left" -eq 0 ]
}
members=$*
# If all members have started, this one is healthy too. Otherwise a read shows whether it is.
# shellcheck disable=SC2086 # One id a word
serves() { all_started $members || can_read; }
. ./start-and-wait.sh

for _ in 1 2 3 4 5 6 7 8 9 10; do
  # shellcheck disable=SC2086
  if [ "$left" -eq 0 ] || all_started $members; then install_files || :; break; fi
  sleep 0.1
done
