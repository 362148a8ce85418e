# Installs files in a directory in memory, which the host deletes when this SSH connection ends, also if the controller is killed.
# Arguments: the directory, then the text of a program for it, or empty.

folder=$1 program=$2
# Debian runs no programs from /run.
aside=/var/lib/${folder##*/}
for left in "${aside%.*}".*; do [ -d "/run/${left##*/}" ] || rm -f -- "$left"; done
ancestor=$$
while [ "${ancestor:-1}" -gt 1 ]; do
  read -r name <"/proc/$ancestor/comm"
  case $name in sshd* | dropbear) break ;; esac
  ancestor=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$ancestor/status")
done
[ "${ancestor:-0}" -gt 1 ] || ancestor=1
watch="timeout 1d tail --pid=$ancestor -s 0.2 -f /dev/null; rm -rf -- $folder $aside"
if [ ! -d "$folder" ]; then
  # As a unit, it survives the end of the login session.
  systemd-run --quiet /bin/sh -c "$watch" >/dev/null 2>&1 || { setsid /bin/sh -c "$watch" </dev/null >/dev/null 2>&1 3<&- & }
  mkdir -m 700 -- "$folder"
fi
install_files
[ "$program" ] || exit 0
printf %s "$program" >"$aside"
chmod 700 -- "$aside"
ln -sf -- "$aside" "$folder/etcdctl-as-root"
