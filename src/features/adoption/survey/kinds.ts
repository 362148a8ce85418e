import { refusedError } from '#base/errors.ts'
import { suggestAsIs } from '#base/suggest.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'

interface Product {
  name: string
  /** Why etcd-deploy must not manage this etcd. */
  why: string
  next: string
  isThis(etcd: UnmanagedEtcd): boolean
}

const bySnapshot = `to move its data: save a snapshot, form a new cluster with ${suggestAsIs`snapshot restore FILE`}, and point the product to it`

/** Products that run an etcd of their own and would undo or break every change of it. */
const products: readonly Product[] = [
  {
    name: 'RKE2',
    why: 'RKE2 writes the manifest of its etcd itself, and adds and removes the members',
    next: 'keep it as it is: RKE2 cannot use another etcd',
    isThis: ({ root, arguments: words, starter }) =>
      [root, ...words, 'file' in starter ? starter.file : ''].some((text) => text.includes('/rancher/rke2/')),
  },
  {
    name: 'K3s',
    why: 'etcd is a part of the process of K3s',
    next: `${bySnapshot} (--datastore-endpoint)`,
    isThis: ({ executable }) => /\/k3s/.test(executable),
  },
  {
    name: 'k0s',
    why: 'k0s starts and supervises its etcd itself',
    next: `${bySnapshot} (spec.storage.etcd.externalCluster)`,
    isThis: ({ executable, parent }) => parent.startsWith('k0s') || /\/k0s/.test(executable),
  },
  {
    name: 'kops',
    why: 'its etcd-manager restarts, restores and renews the members by its own state',
    next: 'keep it as it is: kops cannot use another etcd',
    isThis: ({ parent }) => parent.startsWith('etcd-manager'),
  },
  {
    name: 'TiDB',
    why: 'etcd is a part of the placement driver (PD)',
    next: 'keep it as it is, and manage it with TiUP',
    isThis: ({ executable }) => executable.endsWith('/pd-server'),
  },
  {
    name: 'another program',
    why: 'etcd is a part of its process',
    next: bySnapshot,
    isThis: ({ isEmbedded }) => isEmbedded === true,
  },
  {
    name: 'a Docker network',
    why: 'its members know each other by names that exist only in that network',
    next: bySnapshot,
    isThis: ({ starter, settings }) =>
      starter.kind === 'container' && /^https?:\/\/[a-z][a-z0-9_-]*:/.test(settings['advertise-client-urls'] ?? ''),
  },
]

export function isOfProduct(etcd: UnmanagedEtcd): boolean {
  return products.some(({ isThis }) => isThis(etcd))
}

/** Refuses the etcd of another product. */
export function checkKind(etcd: UnmanagedEtcd, address: string): void {
  const product = products.find(({ isThis }) => isThis(etcd))
  if (product === undefined) return
  throw refusedError({
    host: address,
    message: `this etcd belongs to ${product.name} and cannot be adopted: ${product.why}`,
    tried: `look at process ${etcd.pid} (${etcd.executable})`,
    next: product.next,
  })
}
