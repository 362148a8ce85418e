# Stands in for etcdctl. If etcd asks for a user, it repeats the call as root, with the password on stdin. The first attempt has no login,
# because a login needs the quorum, and a learner accepts none. `etcdctl` and `passwords` (the files to try) are set above this text.
# Variables: LOGIN_ETCDCTL names another etcdctl. LOGIN=never does not log in, and LOGIN=report prints the checksum of the accepted file.
# shellcheck disable=SC2154 # See above

etcdctl=${LOGIN_ETCDCTL:-$etcdctl}
[ "${LOGIN:-}" != never ] && [ "${ETCDCTL_API:-3}" = 3 ] && [ -z "${ETCDCTL_USER:-}" ] || exec "$etcdctl" "$@"
command='' input='' before=''
for word do
  case $command:$word in
  *:--) break ;;
  *:--user | *:--user=*) exec "$etcdctl" "$@" ;;
  :get | :put | :del | :txn | :watch | :lease | :lock | :elect | :make-mirror | :user | :role | :member) command=$word ;;
  user:add | user:passwd) command=password ;;
  password:--no-password | password:--new-user-password*) command=user ;;
  password:[!-]*:*) [ "$before" != add ] || command=user ;;
  watch:-i | watch:--interactive) command=typed ;;
  esac
  before=$word
done
case $command in
typed) exec "$etcdctl" --user=root "$@" ;;
# These read stdin themselves. A person who types there is asked for the password of root, too.
txn | password) if [ -t 0 ]; then exec "$etcdctl" --user=root "$@"; else input=$(cat; echo .); input=${input%.}; fi ;;
esac
# The output of these may be binary, large or endless. That of the others is held back, as a rejected call may print half a table.
case $command in get | watch | txn | lease | lock | elect | make-mirror) streams=yes ;; *) streams='' ;; esac
nl='
' mark='#@ exit ' file=''
exec 4>&1

# Some commands ask once for each connection. The others must get no second copy, which they could take for their own input.
feed() {
  case $command in
  txn) sed -n 1p "$file"; printf %s "$input" ;;
  password) printf %s "$input"; sed -n 1p "$file" ;;
  '' | member) sed -n '1{p;p;p;p;p;p;p;p;p;p;p;p;p;p;p;p;}' "$file" ;;
  *) sed -n 1p "$file" ;;
  esac 2>/dev/null
}
without_prompts() { if [ "$streams" ]; then read -r _; cat; else sed '/^Password: $/d'; fi; }
call() { "$etcdctl" "$@" 4>&-; echo "$mark$?" >&2; }
run() {
  if [ "$file" ]; then feed | call --user=root "$@" | without_prompts
  elif [ "$input" ]; then printf %s "$input" | call "$@"
  else call "$@"; fi
}
# Sets `code`, `errors` and `output`.
attempt() {
  if [ "$streams" ]; then all=$(run "$@" 2>&1 >&4); else all=$({ output=$(run "$@"); printf %s "$output"; } 2>&1); fi
  errors=${all%%"$mark"*} all=${all#*"$mark"}
  code=${all%%"$nl"*} output=${all#"${all%%"$nl"*}"}
  case $code in '' | *[!0-9]*) code=1 ;; esac
}
# Without a value, `put` reads it from stdin, and would send the password to the log of every member.
has_value() {
  words=0 next=any
  for word do
    case $next:$word in
    rest:*) words=$((words + 1)) ;;
    *:--) next=rest ;;
    *:--ignore-value) return 0 ;;
    *:-*=* | *:--prev-kv | *:--ignore-lease) next=any ;;
    *:-*) next=option ;;
    option:*) next=any ;;
    *) words=$((words + 1)) ;;
    esac
  done
  [ "$words" -ge 3 ]
}
finish() {
  # etcdctl runs stty for its prompt, and warns of a login that was not needed.
  [ -z "$errors" ] || printf %s "$errors" | sed '/^stty: /d; /^{.*authentication is not enabled/d' >&2
  [ -z "$output" ] || printf '%s\n' "${output#"$nl"}"
  exit "$code"
}

errors='' output='' code=''
# A rejected watch would print an event, and the command under a lock must not run twice.
if [ "$command" != watch ] && [ "$command" != lock ]; then
  attempt "$@"
  case $code:$errors in
  0:*) finish ;;
  *'user name is empty'* | *'etcdserver: permission denied'* | *'auth: permission denied'*) ;;
  *) finish ;;
  esac
fi
refusal=$errors
if [ "$command" = put ] && ! has_value "$@"; then
  errors="${errors}etcdctl: stdin is needed for the password of root, so give the value as the last argument$nl"
  finish
fi

# The member hashes the password and commits the login, which short limits do not allow for on a busy host.
for word do
  case $word in --dial-timeout=[1-4]s | --command-timeout=[1-4]s) word=${word%=*}=5s ;; esac
  set -- "$@" "$word"; shift
done
[ "${ETCDCTL_DIAL_TIMEOUT:-}" ] || set -- --dial-timeout=5s "$@"
for file in $passwords; do
  [ -r "$file" ] || continue
  attempt "$@"
  case $code:$errors in
  0:*) [ "${LOGIN:-}" != report ] || errors="${errors}logged in with $(sha256sum <"$file")$nl"; finish ;;
  *'authentication failed'*) ;;
  *) break ;;
  esac
done
[ "$code" ] || exec "$etcdctl" "$@"
# The first answer shows that the member works, even if the login has failed.
[ "$errors" = "$refusal" ] || errors=$refusal$errors
finish
