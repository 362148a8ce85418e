# shellcheck shell=sh
# Lets the member of this host run like one that another tool has set up, with the same data: as unit found.service, with its own copies of all
# files. Removes all files of etcd-deploy.

found=/etc/found
mkdir -p "$found/tls" /opt/found
cp /opt/etcd/bin/etcd /opt/etcd/bin/etcdctl /opt/found/
cp /etc/etcd/tls/*.crt /etc/etcd/tls/*.key "$found/tls/"
sed '/_CRL_FILE=/d; s#/etc/etcd/#/etc/found/#g' /etc/etcd/etcd.env >"$found/etcd.env"
cat >/etc/systemd/system/found.service <<'UNIT'
[Service]
Type=notify
EnvironmentFile=/etc/found/etcd.env
ExecStart=/opt/found/etcd
Restart=always

[Install]
WantedBy=multi-user.target
UNIT
# The tests use etcdctl on the hosts. After the conversion, the one in /usr/local/bin comes first.
cat >/usr/bin/etcdctl <<'SCRIPT'
#!/bin/sh
export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=/etc/found/tls/client-ca.crt
export ETCDCTL_CERT=/etc/found/tls/peer.crt ETCDCTL_KEY=/etc/found/tls/peer.key
exec /opt/found/etcdctl "$@"
SCRIPT
chmod 755 /usr/bin/etcdctl
systemctl disable --now etcd etcd-backup.timer etcd-backup-test.timer
rm -rf /etc/etcd-backup /etc/systemd/system/etcd-backup* /run/systemd/system/etcd-backup*
rm -rf /etc/etcd /etc/etcd-admin /opt/etcd /var/lib/etcd-deploy/etcd /usr/local/bin/etcd?tl /etc/systemd/system/etcd.service
chown -R root: /var/lib/etcd
systemctl daemon-reload
systemctl enable found
systemctl start --no-block found
