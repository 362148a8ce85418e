# Prints the keys of the v2 API that the next snapshot of the log would contain, and why etcdutl cannot read the data, if so. Arguments:
# etcdutl, the data directory, the directory of the log.

. ../../observe/probe/v2-keys.sh

stored_v2_keys "$2" "$3" 0 | sed 's/^/v2 stored /'
# etcd may be writing to the log at the same time. Its findings do not count: the keys may have been deleted since the last snapshot.
for pause in 1 2 0; do
  answer=$("$1" check v2store --data-dir "$2" --wal-dir "$3" 2>&1) && exit 0
  case $answer in *'detected custom'*) exit 0 ;; esac
  sleep "$pause"
done
printf '%s\n' "${answer:-etcdutl has ended without an answer}"
