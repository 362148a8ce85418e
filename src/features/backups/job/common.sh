# Used by the job and by the test.

# shellcheck disable=SC2034,SC2154 # The settings file and the scripts that source this set and use variables
# systemd or the SSH session may have settings for another etcd, and etcd rejects a variable that repeats a flag.
for inherited in $(env | sed -n 's/^\(ETCD\(CTL\)\{0,1\}_[A-Z0-9_]*\)=.*/\1/p'); do unset "$inherited"; done
unset HTTP_PROXY http_proxy HTTPS_PROXY https_proxy ALL_PROXY all_proxy NO_PROXY no_proxy
export LC_ALL=C ETCDCTL_API=3
tool=$etcdctl; [ ! -x "$etcdutl" ] || tool=$etcdutl
v2_remark='the cluster has keys of the v2 API: they are in no snapshot or backup, so a restore or recover loses them'

number() { printf '%s\n' "$answer" | sed -n "s/.*\"$1\":\([0-9][0-9]*\).*/\1/p" | head -n 1; }
utc() { date -u -d "$1" +%Y-%m-%dT%H:%M:%SZ; }
# The cause of a panic is above its stack trace, and that of another error at the end.
error_in() { # output of a program
  first=$(printf '%s\n' "$1" | grep -aE -m 1 '^(panic|fatal error|unexpected fault)|"level":"(panic|fatal)"|[[:space:]](panic|fatal)[[:space:]]| C \| ') ||
    first=$(printf '%s\n' "$1" | tail -n 1)
  printf '%s\n' "${first:-no output}" | sed 's/,"stacktrace":.*//' | cut -c1-500
}
# Seconds for a call that reads the whole database, also on a slow and busy disk.
patience_for() { echo $((100 + $1 / 1048576)); }
# The job must not give up backups for space that a test only borrows. Some network file systems have no such locks.
take_turn() { # longest wait in seconds
  if [ -d "${directory:-}" ]; then exec 7<"$directory"; flock -w "$1" 7 2>/dev/null || :; fi
}
