# Removes a snapshot that no controller has read for half an hour. It is in the same directory, and the download touches that.

folder=${0%/*}
while used=$(stat -c %Y -- "$folder" 2>/dev/null); do
  [ $(($(date +%s) - used)) -lt 1800 ] || rm -rf -- "$folder"
  sleep 2
done
rm -f -- "/etc/tmpfiles.d/etcd-deploy-${folder##*/}.conf"
