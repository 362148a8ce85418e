# Prints how the controller reaches an etcd on this host: its URL, then the files of the login in base64. The output is secret.
# Arguments: `memberAccess`, then for another etcd than the member: its URL and the paths of CA, certificate and key.
# shellcheck disable=SC2154 # use-member.sh sets the variables

kept=/etc/$1-login
. ../../observe/use-member.sh
if [ $# -gt 0 ]; then admin_ca=$2 admin_cert=$3 admin_key=$4; point_to "$1"; else point_to_member; fi
show() { [ ! -f "$2" ] || { printf '%s ' "$1"; base64 -w 0 <"$2"; echo; }; }
echo "url $ETCDCTL_ENDPOINTS"
show ca "${ETCDCTL_CACERT:-}"
show cert "${ETCDCTL_CERT:-}"
show key "${ETCDCTL_KEY:-}"
for file in "$kept/password" "${ed_loan:-$kept}"/password.[0-9]* "$kept/password.previous"; do show password "$file"; done
