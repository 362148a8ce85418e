import type { UnmanagedKind } from './found.ts'
import { cfssl } from './kinds/cfssl.ts'
import { debian } from './kinds/debian.ts'
import { apisix, dockerRun } from './kinds/docker-run.ts'
import { etcdadm } from './kinds/etcdadm.ts'
import { guide } from './kinds/guide.ts'
import { k3s } from './kinds/k3s.ts'
import { kubeadm } from './kinds/kubeadm.ts'
import { kubespray, kubesprayDocker, kubesprayEvents } from './kinds/kubespray.ts'
import { managed, managers } from './kinds/managed.ts'
import { pigsty } from './kinds/pigsty.ts'
import { rke2 } from './kinds/rke2.ts'
import { rpm } from './kinds/rpm.ts'
import { discovery, staticAndDiscovery } from './kinds/static-and-discovery.ts'
import { usrLocalEtcd } from './kinds/usr-local-etcd.ts'

/** Clusters that others have set up, by name. */
export const kinds: Readonly<Record<string, UnmanagedKind>> = {
  guide: guide(),
  'guide-http': guide({ certificates: 'none' }),
  'guide-shared-certificate': guide({ certificates: 'shared' }),
  'guide-lost-ca-key': guide({ caKey: 'deleted' }),
  'guide-auth': guide({ auth: true }),
  'guide-config-file': guide({ configFile: true }),
  'guide-wal': guide({ wal: '/var/lib/etcd-wal' }),
  kubeadm,
  debian,
  etcdadm,
  kubespray,
  'kubespray-docker': kubesprayDocker,
  'kubespray-events': kubesprayEvents,
  'usr-local-etcd': usrLocalEtcd,
  cfssl,
  'static-and-discovery': staticAndDiscovery,
  discovery,
  k3s,
  rpm,
  pigsty: pigsty(),
  'docker-run': dockerRun,
  apisix,
  rke2,
  ...Object.fromEntries(Object.entries(managers).map(([name, manager]) => [name, managed(manager)])),
}
