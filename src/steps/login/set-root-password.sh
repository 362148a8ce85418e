# Installs the password of root, and sets it in etcd while the certificate is still a login. Without authentication, root may not exist.
# Arguments: the directory and the file of the password, then those of use-member.sh.

folder=$1 password=$2; shift 2
. ../../observe/use-member.sh

[ -d "$folder" ] || mkdir -m 700 -- "$folder"
install_files
point_to_member
answer=$(sed -n '1{p;p;}' "$password" | timeout -k 1 30 "$etcdctl" --command-timeout=20s user passwd root 2>&1) ||
  case $answer in *'user name not found'*) ;; *) printf '%s\n' "$answer" | tail -n 1 >&2; exit 1 ;; esac
