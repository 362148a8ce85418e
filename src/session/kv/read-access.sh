# Prints how the controller reaches the member of this host: its URL, then the files of the login in base64. The output is secret.
# Arguments: `memberAccess`.
# shellcheck disable=SC2154 # use-member.sh sets the variables

kept=/etc/$1-login
. ../../observe/use-member.sh
point_to_member
show() { [ ! -f "$2" ] || { printf '%s ' "$1"; base64 -w 0 <"$2"; echo; }; }
echo "url $ETCDCTL_ENDPOINTS"
show ca "${ETCDCTL_CACERT:-}"
show cert "${ETCDCTL_CERT:-}"
show key "${ETCDCTL_KEY:-}"
for file in "$kept/password" "${ed_loan:-$kept}"/password.[0-9]* "$kept/password.previous"; do show password "$file"; done
