# Creates a user, or sets its password. Arguments: those of use-member.sh; add, or whether authentication is on or off; the file in which
# the password arrives, or empty; the user; its roles. Prints "differs" if a login shows that etcd has another password.

. ../../../observe/use-member.sh

mode=$1 file=$2 user=$3; shift 3
if [ "$file" ]; then
  trap 'rm -f -- "$file"' EXIT
  install_files
  IFS= read -r new_password <"$file"
  rm -f -- "$file"
else
  # A user that is created with --no-password can never get one, and root cannot be created again. So it gets one that is not kept.
  new_password=$(head -c 33 /dev/urandom | base64)
fi
point_to_member
call() { timeout -k 1 40 "$etcdctl" --dial-timeout=5s --command-timeout=30s "$@"; }
# etcdctl asks twice, and complains that it has no terminal.
with_password() {
  output=$(printf '%s\n%s\n' "$new_password" "$new_password" | call "$@" 2>&1) || { printf '%s\n' "$output" | tail -n 1 >&2; return 1; }
}
logs_in() { with_password --user="$user" user get -- "$user"; }
add_user() {
  # etcdctl takes all after a colon for the password.
  case $user in *:*) call user add --no-password -- "$user" ;; *) with_password user add -- "$user" ;; esac
}
add_again() {
  call user delete -- "$user"
  add_user
  for role; do call user grant-role -- "$user" "$role"; done
}

case $mode in
add) add_user ;;
# etcd silently ignores the new password of a user with --no-password, and no login can show that while authentication is off.
off) add_again "$@" ;;
on)
  if [ "$file" ] && logs_in 2>/dev/null; then exit 0; fi
  echo differs
  with_password user passwd -- "$user"
  if [ -z "$file" ] || logs_in 2>/dev/null || { sleep 2; logs_in; }; then exit 0; fi
  [ "$user" != root ] || exit 75
  add_again "$@"
  logs_in ;;
esac
