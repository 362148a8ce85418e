# Reads changes from a member into the directory `work`.

# shellcheck disable=SC2034,SC2154 # The settings file, members.sh and save.sh set and use variables
# Sets `from`, `cluster_id`, and the mark: the cluster has reached the revision `target` by the time `now_ms`.
find_member() {
  trouble=''
  for from in $node=$own $others; do
    call "$from" 5 get etcd-deploy/any --keys-only -w json || { trouble=$trouble$answer; continue; }
    now_ms=$(($(date +%s%N) / 1000000)) target=$(number revision) cluster_id=$(/usr/bin/printf '%x' "$(number cluster_id)")
    return 0
  done
  fail "no member answers: $(cause "$trouble")"
}

# For each thousand revisions that it sends, a member reads all later ones again, and applies no writes meanwhile. lag.ts has the same limit.
is_near() { [ $((target - $1)) -le 100000 ]; } # revision

# Reads the revisions after `last` up to `target`, or sets `compacted` or `is_too_slow`. The watch begins one revision early,
# because etcd accepts the revision of its last compaction, but may have removed the deletions in it (etcd-io/etcd#18089).
read_changes() {
  count=$((target - last)) is_too_slow=''
  # A watch never ends by itself. timeout passes the signal on to all processes of the login, too. The braces keep the shell's report of it out of the log.
  { sh -c 'echo $$; exec "$@"' sh timeout $((60 + count / 100 + $(database_size) / 1024)) "$etcdctl" --endpoints="${from#*=}" \
    --dial-timeout=3s watch '' --prefix --rev="$last" -w json || echo $? >"$work/code"; } </dev/null 2>"$work/errors" |
    { read -r watch; sed "/\"mod_revision\":${target}[,}]/q" || :; kill "$watch" 2>/dev/null || :; } |
    gzip -1 >"$work/changes" || fail "cannot write to $work"
  # Keys and values are in base64, so they contain none of these characters.
  gzip -dc "$work/changes" | tr ',{}' '[\n*]' | grep -E '^"(mod_revision|lease|CompactRevision)":[1-9]' | uniq >"$work/fields"
  compacted=$(sed -n 's/^"CompactRevision"://p' "$work/fields")
  [ -z "$compacted" ] || return 0
  # Each revision has at least one event. Some releases can lose events.
  reached=$(sed -n 's/^"mod_revision"://p' "$work/fields" | uniq | sed -n "/^$((last + 1))\$/,\$p" | sed -n "${count}p")
  [ "$reached" != "$target" ] || return 0
  # A watch that has sent nothing has cost nothing, so the next run tries again.
  if grep -qsx 124 "$work/code" && [ -s "$work/fields" ]; then is_too_slow=yes; return 0; fi
  fail "the watch of ${from%%=*} did not report all revisions from $((last + 1)) to $target: $(cause "$(cat "$work/errors")")"
}
