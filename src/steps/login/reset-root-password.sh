# Gives the user root the password that the host keeps, without knowing the present one. For a moment, the member runs outside its unit,
# and admits only a certificate that was made for this purpose. If this script is killed, the member is merely stopped.
# Arguments: the directory for that certificate, etcd, its user and group, the file with the password; then those of member-functions.sh.

folder=$1 etcd=$2 user=$3 group=$4 password=$5 nl='
'; shift 5
. ../scripts/member-functions.sh
. ../../desired/free-port.sh

read_unit
settings=$(tr '\0' '\n' <"/proc/$pid/environ" | grep '^ETCD_' |
  grep -vE '^ETCD_(LISTEN_(CLIENT|METRICS)_|CLIENT_|(CERT|KEY|CA|TRUSTED_CA)_FILE=|CIPHER_SUITES=)')
url=https://127.0.0.1:$(free_port)
trap 'stop_waiting; rm -rf -- "$folder"' EXIT
rm -rf -- "$folder"; mkdir -m 750 -- "$folder"; chgrp "$group" "$folder"
install_files
by_certificate() {
  timeout -k 1 20 "$etcdctl" --endpoints="$url" --cacert="$folder/ca.crt" --cert="$folder/root.crt" --key="$folder/root.key" "$@" 2>&1
}

: >"$folder.stopped"
state 'stopping the member'
stop_unit
(
  for name in $(env | sed -n 's/^\(ETCD_[A-Z0-9_]*\)=.*/\1/p'); do unset "$name"; done
  set -f; IFS=$nl
  # shellcheck disable=SC2086,SC2163 # One variable a line
  export $settings
  exec runuser -u "$user" -g "$group" -- "$etcd" --listen-client-urls="$url" --client-cert-auth \
    --cert-file="$folder/root.crt" --key-file="$folder/root.key" --trusted-ca-file="$folder/ca.crt"
) >"$folder/log" 2>&1 &
runner=$!
state 'setting the password'
read_seconds; until=$((seconds + deadline)) failure=''
until answer=$(sed -n '1{p;p;}' "$password" | by_certificate user passwd root); do
  read_seconds
  [ -e "/proc/$runner/exe" ] || { failure="etcd has ended: $(tail -n 1 "$folder/log")"; break; }
  [ "$seconds" -lt "$until" ] || { failure=${answer##*"$nl"}; break; }
  sleep 0.5
done
kill "$runner" 2>/dev/null || :
wait "$runner" || :

state starting
restarts_before=0
begin_job start
await_member "$deadline" '' || { report; exit 1; }
rm -f -- "$folder.stopped"
start_dependents
if [ -z "$failure" ]; then
  answer=$(sed -n 1p "$password" | "$LOGIN_ETCDCTL" --user=root --dial-timeout=20s --command-timeout=20s get etcd-deploy/any 2>&1) ||
    failure=${answer##*"$nl"}
fi
[ -z "$failure" ] || { printf '%s\n' "$failure" | cut -c1-500 >&2; exit 1; }
