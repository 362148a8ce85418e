# Reads the files of a client. Of the key it prints only the checksum. Arguments: directory, name of the client.
cd -- "$1" 2>/dev/null || exit 0
for name in ca.crt "$2.crt" "$2.key"; do
  [ -f "$name" ] || continue
  sum=$(sha256sum <"$name")
  echo "file $name ${sum%% *} $(stat -L -c '%a %u %U' -- "$name")"
  case $name in *.crt) head -c 65536 -- "$name" | sed -n '/^-----BEGIN CERTIFICATE/,/^-----END CERTIFICATE/s/^/ /p' ;; esac
  echo
done
[ ! -f ".$2.reloaded" ] || echo "reloaded $(head -c 64 -- ".$2.reloaded")"
[ ! -f ".$2.reloaded" ] || head -c 130 -- ".$2.reloaded" | sed -n '2s/^/reloaded-with /p'
