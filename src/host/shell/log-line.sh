# Sends a line to the journal, from where syslog and collectors take it. A journal that hangs or is missing fails nothing.
to_system_log() { printf '%s\n' "$1" | timeout 2 systemd-cat -t etcd-deploy -p notice >/dev/null 2>&1 || :; }
