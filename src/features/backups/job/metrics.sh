# Writes the times of the backups of one cluster on this host for the textfile collector of node_exporter, if its directory exists.

# shellcheck disable=SC2154 # The settings file and catalog.sh set the variables
write_metrics() { # directory of one cluster, which need not exist; another function for the text
  [ "${metrics:-}" ] && [ -d "${metrics%/*}" ] || return 0
  read_clock
  # The directory may belong to another user, so no existing file or link is opened.
  (umask 022; set -C; "${2:-metrics_text}" "$1" >"$metrics.$$" && mv -fT "$metrics.$$" "$metrics") ||
    { echo "cannot write $metrics" >&2; rm -f "$metrics.$$" || :; }
}
metrics_text() {
  metric=etcd_deploy_host_backup_timestamp_seconds
  echo "# HELP $metric The time of the newest saved backup on this host, of the newest copied one, and of the last restore test; 0 for never."
  echo "# TYPE $metric gauge"
  times=$(for entry in ${1:+$(by_date "$1" | entries "$1")}; do
    read_entry "$entry"
    is_good || continue
    is_future "$i_time" || printf '%s\n' "saved $i_time" "${i_copied:+copied $i_time}"
    is_future "$i_tested" || echo "tested $i_tested"
  done)
  for kind in saved copied tested; do
    latest=$(printf '%s\n' "$times" | sort | sed -n "s/^$kind \(.*\)T\(..\).\(..\).\(..\)Z/\1 \2:\3:\4/p" | tail -n 1)
    echo "$metric{etcd_cluster=\"$cluster\",member=\"$node\",kind=\"$kind\"} $(date -u -d "${latest:-@0}" +%s || echo 0)"
  done
}
