# Reads the files of a client. Of the key it prints only the checksum. Before the first delivery, it also names what the machine lacks for it.
# Arguments: directory, name of the client, the key's owner, the program of reloadWith, the unit that it reloads; the last three may be empty.
if [ ! -e "$1/$2.key" ]; then
  case $3 in *[!0-9]*) id -u -- "$3" >/dev/null 2>&1 || echo 'lacks owner' ;; esac
fi
if [ ! -e "$1/.$2.reloaded" ]; then
  [ -z "$4" ] || command -v "$4" >/dev/null || echo 'lacks program'
  [ -z "$5" ] || [ "$(systemctl show -p LoadState -- "$5" 2>/dev/null)" != LoadState=not-found ] || echo 'lacks unit'
fi
[ -e "$1" ] || exit 0
cd -- "$1" || exit
for name in ca.crt "$2.crt" "$2.key"; do
  [ -f "$name" ] || continue
  sum=$(sha256sum <"$name")
  echo "file $name ${sum%% *} $(stat -L -c '%a %u %U' -- "$name")"
  case $name in *.crt) head -c 65536 -- "$name" | sed -n '/^-----BEGIN CERTIFICATE/,/^-----END CERTIFICATE/s/^/ /p' ;; esac
  echo
done
[ ! -f ".$2.reloaded" ] || echo "reloaded $(head -c 64 -- ".$2.reloaded")"
[ ! -f ".$2.reloaded" ] || head -c 130 -- ".$2.reloaded" | sed -n '2s/^/reloaded-with /p'
