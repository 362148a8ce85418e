# Arguments: the name of the service, and `reload`, `enable` or `enable-new`.
# `systemctl enable` also reloads systemd. systemd finds a new unit without a reload, which would take a fifth of a second of processor
# time or more. Newer releases, as in Debian 13, ask for one all the same, and doing it here saves a command.

case $2 in
  reload) systemctl daemon-reload ;;
  enable) systemctl enable "$1.service" 2>&1 ;;
  enable-new)
    systemctl enable --no-reload "$1.service" 2>&1
    case $(systemctl show "$1.service" -p NeedDaemonReload) in *=yes) systemctl daemon-reload ;; esac ;;
esac
