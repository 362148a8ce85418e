# TERM-INDEX.snap, in hexadecimal of fixed length, so the last name is the newest file.

for file in "$1"/member/snap/*.snap; do newest=${file##*/}; done
echo "snapshot $newest"
# Before an upgrade to 3.6: the keys that are not hidden, the users and the roles of the v2 API.
if [ "$5" ] && [ -f "$file" ]; then
  grep -aoE '"Path":"/(1/[^_"/][^"/]*|2/(users|roles)/[^"/]+)"' "$file" | sed 's|^"Path":"/.|v2 |; s/"$//; 4q'
fi
if [ -e "$2/sums" ]; then sed -n 's/^# etcd /waiting /p' "$2/sums"; elif [ -e "$2" ]; then echo 'waiting partly'; fi
# Up to 3.4, etcd prints its version on arm64 only with this variable.
[ ! -x "$3" ] || ETCD_UNSUPPORTED_ARCH=arm64 "$3" --version 2>/dev/null | sed -n 's/^etcd Version: /installed /p'
for folder in "${3%/*}" "$4"; do
  df -Pk "$folder" 2>/dev/null | { read -r _ && read -r _ _ _ free _ && echo "free $free"; } || :
done
