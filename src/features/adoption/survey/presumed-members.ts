import { plainWord } from '#base/plain-word.ts'
import type { MemberEntry, MemberList } from '#etcd/etcdctl-output.ts'
import { isPlainUrl } from '#etcd/reported-url.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'

/**
 * Infers the member list from the settings and logs of the running processes, because no member reports it without
 * quorum or credentials.
 */
export function presumedMembers(etcds: readonly UnmanagedEtcd[]): MemberList {
  const running = etcds.map(entryOf)
  const missing = new Map(
    etcds
      .flatMap(initialMembers)
      .filter(({ peerUrls }) => !running.some((entry) => entry.peerUrls.some((url) => peerUrls.includes(url))))
      .map((entry) => [entry.peerUrls.join(), entry]),
  )
  // A member that has changed its address is still in the settings of the others.
  const others = [...missing.values()].filter(({ name }) => !running.some((entry) => entry.name === name))
  return { clusterId: etcds[0]?.ids?.clusterId ?? 'unknown', members: [...running, ...others] }
}

/** The members with which an etcd was first started. Later changes of the membership are missing. */
export function initialMembers({ settings }: Pick<UnmanagedEtcd, 'settings'>): MemberEntry[] {
  const pairs = listIn(settings['initial-cluster']).flatMap((pair) => {
    const [, name, url] = /^([^=]+)=(.+)$/.exec(pair) ?? []
    return name === undefined || url === undefined || !isPlainUrl(url) ? [] : [{ name: plainWord(name), url }]
  })
  return [...Map.groupBy(pairs, ({ name }) => name)].map(([name, urls]) => ({
    id: '',
    name,
    peerUrls: urls.map(({ url }) => url),
    clientUrls: [],
    isLearner: false,
  }))
}

/** Compares the cluster IDs. If they could not be read, compares the cluster tokens and the initial member names. */
export function isSameEtcdCluster(seed: UnmanagedEtcd, other: UnmanagedEtcd): boolean {
  if (seed.ids !== undefined && other.ids !== undefined) return seed.ids.clusterId === other.ids.clusterId
  return (
    seed === other ||
    (seed.settings['initial-cluster-token'] === other.settings['initial-cluster-token'] &&
      initialMembers(seed).some(({ name }) => name === plainWord(other.settings['name'] ?? '')))
  )
}

function entryOf({ settings, ids }: UnmanagedEtcd): MemberEntry {
  return {
    id: ids?.memberId ?? '',
    name: plainWord(settings['name'] ?? 'default'),
    peerUrls: listIn(settings['initial-advertise-peer-urls'] ?? 'http://localhost:2380').filter(isPlainUrl),
    clientUrls: listIn(settings['advertise-client-urls'] ?? 'http://localhost:2379').filter(isPlainUrl),
    isLearner: false,
  }
}

function listIn(text = ''): string[] {
  return text.split(/[\s,]+/).filter((word) => word !== '')
}
