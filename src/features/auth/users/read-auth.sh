# Reads whether authentication is on, and all users and roles. Arguments: those of use-member.sh. Each line begins with the name of its
# answer, because the answers arrive in any order. An answer is the exit code, the user or role, and the output, in base64.

. ../../../observe/use-member.sh

point_to_member
export GOGC=off GOMAXPROCS=1
call() { timeout -k 1 20 "$etcdctl" --dial-timeout=5s --command-timeout=10s "$@"; }
# A pipe keeps only short lines whole, and a role may have many permissions.
answer() { printf '%s\n%s\n%s\n' "$2" "$3" "$4" | base64 -w 2000 | sed -u "s/^/$1 /"; }
ask() {
  tag=$1 subject=$2; shift 2
  code=0; output=$(call "$@" 2>&1) || code=$?
  answer "$tag" "$code" "$subject" "$output"
}
ask_state() {
  output=$(call auth status -w json 2>&1) || :
  case $output in *'{"header"'*) answer state 0 '' "$output"; return ;; esac
  # Before 3.5, only a login shows it: with authentication off, etcdctl continues after the failed login.
  code=0; output=$(call --user=etcd-deploy-nobody:nothing user list -w json 2>&1) || code=$?
  answer login "$code" '' "$output"
}
ask_each() {
  kind=$1 count=0
  if ! names=$(call "$kind" list 2>/dev/null); then
    # After a change of its password, root can log in only with the one that the controller lends.
    output=$(call "$kind" list 2>&1) || report_login "$output"
    answer "$kind-list" 1 '' "$output"
    return
  fi
  # Each name costs a process here. The controller reads a longer list over one connection, which costs one more command.
  if [ "$(printf '%s\n' "$names" | wc -l)" -gt 16 ]; then answer "$kind-list" 0 '' many; return; fi
  while IFS= read -r each; do
    [ "$each" ] || continue
    count=$((count + 1))
    ask "$kind-$count" "$each" "$kind" get -w json -- "$each" </dev/null &
    [ $((count % 4)) != 0 ] || wait
  done <<NAMES
$names
NAMES
  wait
  answer "$kind-list" 0 '' "$count"
}
ask_state &
ask_each user &
ask_each role &
wait
