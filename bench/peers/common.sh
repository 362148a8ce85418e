# What the scripts of experts share. Variables: SSH_CONFIG; RELEASE, the unpacked release; `work`, `cluster` and `state` of the script.
# shellcheck shell=bash disable=SC2034,SC2153,SC2154 # The scripts that source this set and use variables
release=$(basename "$RELEASE")
ctl="ETCDCTL_API=3 /opt/$release/etcdctl --endpoints https://127.0.0.1:2379 --cacert /etc/etcd/tls/ca.crt --cert /etc/etcd/tls/admin.crt --key /etc/etcd/tls/admin.key"
healthy="tries=0; until $ctl --dial-timeout=1s --command-timeout=2s endpoint health >/dev/null 2>&1; do tries=\$((tries + 1)); [ \$tries -lt 300 ] || exit 1; sleep 0.05; done"
add_user='useradd --system --shell /usr/sbin/nologin --home-dir / etcd'
enable='chown -R etcd: /etc/etcd && chmod 600 /etc/etcd/tls/*.key && systemctl daemon-reload && systemctl enable -q etcd'

remote() { ssh -F "$SSH_CONFIG" "$@"; }

unit() { # NAME ADDRESS
  cat <<UNIT
[Unit]
After=network-online.target
[Service]
Type=notify
User=etcd
StateDirectory=etcd
StateDirectoryMode=0700
ExecStart=/opt/$release/etcd --name $1 --data-dir /var/lib/etcd \\
  --listen-peer-urls https://$2:2380 --initial-advertise-peer-urls https://$2:2380 \\
  --listen-client-urls https://$2:2379,https://127.0.0.1:2379 --advertise-client-urls https://$2:2379 \\
  --initial-cluster $cluster --initial-cluster-state ${state:-new} \\
  --client-cert-auth --trusted-ca-file /etc/etcd/tls/ca.crt --cert-file /etc/etcd/tls/server.crt --key-file /etc/etcd/tls/server.key \\
  --peer-client-cert-auth --peer-trusted-ca-file /etc/etcd/tls/ca.crt --peer-cert-file /etc/etcd/tls/peer.crt --peer-key-file /etc/etcd/tls/peer.key
Restart=on-failure
TimeoutStartSec=0
LimitNOFILE=65536
[Install]
WantedBy=multi-user.target
UNIT
}

# Collects the files for /etc in WORK/tree/NAME.
tree_of() { # NAME ADDRESS
  mkdir -p "$work/tree/$1/etc/systemd/system"
  tar -xf "$work/pki/$1.tar" -C "$work/tree/$1/etc"
  unit "$1" "$2" >"$work/tree/$1/etc/systemd/system/etcd.service"
}
