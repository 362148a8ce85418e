# Variables for etcd in the environment that systemd gives to every service, and the lines that set them. Needs `$manager`.
section manager
case $manager in *ETCD_* | *GOMAXPROCS=*) {
  environment=${manager#*"$nl"Environment=}; echo "${environment%%"$nl"*}"
  section manager-files
  grep -aHE '(ETCD_|GOMAXPROCS=)' /dev/null /etc/systemd/system.conf /etc/systemd/system.conf.d/*.conf /run/systemd/system.conf.d/*.conf /usr/lib/systemd/system.conf.d/*.conf || :
} | sed 's#://[^/@[:space:]]*@#://@#g' ;;
esac
