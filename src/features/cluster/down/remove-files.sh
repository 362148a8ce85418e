# The bootstrap marker is removed last, so that a rerun after an interruption still finds the cluster.
# `sums` is empty if the binaries must stay.

bin=$1 config=$2 admin=$3 state=$4 unit=$5 wrappers=$6 sums=$7 next=$8 old_config=$9; shift 9
# shellcheck disable=SC2086 # One path a word
rm -f -- "$unit" $wrappers
systemctl daemon-reload
if [ -n "$sums" ] && [ -e "$sums" ]; then rm -f -- "$@" "$sums"; fi
[ -z "$next" ] || rm -rf -- "$next"
for folder in "$bin" "$(dirname "$bin")"; do rmdir "$folder" 2>/dev/null || :; done
rm -rf -- "$config/tls" "$config/etcd.env" "$admin"
rmdir "$config" 2>/dev/null || :
# If paths.config was edited without an up since, the files are still in the old directory.
if [ -n "$old_config" ]; then rm -rf -- "$old_config/tls" "$old_config/etcd.env" "$old_config-admin"; rmdir "$old_config" 2>/dev/null || :; fi
rm -rf -- "$state"
rmdir "$(dirname "$state")" 2>/dev/null || :
