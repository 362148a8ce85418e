import { labHost } from '../../lab/lab.ts'
import { LabError } from '../../lab/process.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import type { UnmanagedKind } from '../found.ts'
import { installKubelet } from '../kubelet/install.ts'
import { installRelease, startUnit, writeFiles } from '../on-hosts.ts'
import { untilAnswering } from '../until-answering.ts'

const home = '/var/lib/rancher/rke2'
const data = `${home}/server/db/etcd`

/** Stands in for RKE2, which writes the manifest of its etcd again at each start. Only etcd runs here, as one member. */
export const rke2: UnmanagedKind = {
  async build([host]) {
    if (host === undefined) throw new LabError('this cluster needs a host')
    const { address } = labHost(host)
    await installRelease(host, usualRelease, '/var/lib/containerd/images/hardened-etcd/usr/local/bin')
    await installKubelet(host)
    await writeFiles(host, {
      [`${data}/config`]: configuration(host, address),
      [`${home}/agent/pod-manifests/etcd.yaml`]: manifest,
      '/etc/systemd/system/rke2-server.service': unit,
    })
    await startUnit(host, 'rke2-server')
    const cluster = { endpoints: [`http://${address}:2379`] }
    await untilAnswering(cluster)
    return cluster
  },
}

function configuration(name: string, address: string): string {
  return `name: ${name}
data-dir: ${data}
listen-client-urls: http://${address}:2379,http://127.0.0.1:2379
advertise-client-urls: http://${address}:2379
listen-peer-urls: http://${address}:2380
initial-advertise-peer-urls: http://${address}:2380
initial-cluster: ${name}=http://${address}:2380
`
}

const manifest = `apiVersion: v1
kind: Pod
metadata:
  name: etcd
  namespace: kube-system
spec:
  containers:
  - command:
    - etcd
    - --config-file=${data}/config
    image: index.docker.io/rancher/hardened-etcd:v${usualRelease}
    name: etcd
    volumeMounts:
    - mountPath: ${data}
      name: dir0
  hostNetwork: true
  volumes:
  - hostPath:
      path: ${data}
    name: dir0
`

const unit = `[Unit]
Description=Rancher Kubernetes Engine v2 (server)

[Service]
ExecStart=/opt/kubelet/kubelet.sh ${home}/agent/pod-manifests

[Install]
WantedBy=multi-user.target
`
