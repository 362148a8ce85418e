import { HostSilent } from '#base/errors.ts'
import type { EndpointStatus, MemberEntry } from '#etcd/etcdctl-output.ts'
import type { MemberMetrics } from '#etcd/metrics.ts'
import type { StatusReading } from '#features/status/reading.ts'
import type { Cluster } from '#inventory/model.ts'
import { peerUrl } from '#inventory/network/urls.ts'
import type { ObservedWire } from '#observe/network/tls-endpoints.ts'
import type { ObservedEtcd, ObservedFile, ObservedHost, ReachedHost } from '#observe/state.ts'
import { minimal, resolved } from '../inventory/samples.ts'

const now = new Date('2026-11-21T12:00:00Z')
const ids: Record<string, string> = { node1: 'a1', node2: 'b2', node3: 'c3' }

export function cluster(parts: Record<string, unknown> = {}): Cluster {
  return resolved(minimal({ tls: { mode: 'off' }, ...parts }))
}

export function memberEntries(of: Cluster): MemberEntry[] {
  return of.nodes.map((node) => ({
    id: ids[node.name] ?? '',
    name: node.name,
    peerUrls: [peerUrl(of, node)],
    clientUrls: [`http://${node.client.address}:2379`],
    isLearner: false,
  }))
}

/** node1 is the leader. */
export function endpoint(name: string, parts: Partial<EndpointStatus> = {}): EndpointStatus {
  return {
    endpoint: 'http://127.0.0.1:2379',
    clusterId: 'cc',
    memberId: ids[name] ?? '',
    version: '3.6.18',
    leader: 'a1',
    isLearner: false,
    revision: 7n,
    raftTerm: 3n,
    raftIndex: 100n,
    raftAppliedIndex: 100n,
    dbSizeBytes: 4096,
    dbSizeInUseBytes: 2048,
    quotaBytes: 2 ** 31,
    storageVersion: '3.6.0',
    errors: [],
    ...parts,
  }
}

export function host(of: Cluster, name: string, parts: Partial<ReachedHost> = {}): ReachedHost {
  return {
    kind: 'reached',
    clock: { hostMs: now.getTime(), earliestMs: now.getTime(), latestMs: now.getTime() },
    kernel: 'Linux',
    machine: 'x86_64',
    architecture: 'amd64',
    systemd: 252,
    hostNames: [name],
    addresses: [],
    accounts: { user: true, group: true, adminGroup: true },
    unit: unit({}),
    added: { dropIns: [], environmentFiles: [], environment: {}, environmentLines: [] },
    process: { executable: '/opt/etcd/bin/etcd', upS: 90, environment: {} },
    files: new Map(),
    dataEntries: ['member'],
    walEntries: [],
    configEntries: [],
    space: new Map(),
    mounts: [],
    fstab: [],
    listening: [],
    others: [],
    holders: '',
    formed: { cluster: of.name, clusterId: 'cc', token: 't', formedAt: '' },
    operation: undefined,
    etcd: etcd(of, name),
    peers: new Map(),
    ...parts,
  }
}

/** The answers of a member; `tells` changes its status. */
export function etcd(
  of: Cluster,
  name: string,
  parts: Partial<ObservedEtcd> = {},
  tells: Partial<EndpointStatus> = {},
): ObservedEtcd {
  const status = endpoint(name, tells)
  return {
    healthy: true,
    refusesReads: false,
    status,
    members: memberEntries(of),
    clusterId: 'cc',
    trouble: '',
    ...parts,
  }
}

/** A host whose unit exists, but is stopped. */
export function stopped(of: Cluster, name: string, parts: Partial<ReachedHost['unit']> = {}): ReachedHost {
  return host(of, name, {
    unit: unit({ active: 'inactive', sub: 'dead', ...parts }),
    process: undefined,
    etcd: undefined,
  })
}

export function unit(parts: Partial<ReachedHost['unit']>): ReachedHost['unit'] {
  const running = { loaded: true, fragment: '', active: 'active', sub: 'running', result: 'success', enabled: true }
  return { ...running, restarts: 0, needsReload: false, ...parts }
}

/** The directories of a member that has data. */
export function memberDirectories(): Map<string, ObservedFile> {
  const directory: ObservedFile = {
    type: 'directory',
    mode: 0o700,
    owner: 'etcd',
    group: 'etcd',
    size: 0,
    modifiedS: 0,
  }
  return new Map(['', '/snap', '/wal'].map((below) => [`/var/lib/etcd/member${below}`, directory]))
}

export const away: ObservedHost = {
  kind: 'unreachable',
  error: new HostSilent({ message: 'no answer', host: 'node3', next: 'is the host up?' }),
}

export function metrics(up: Record<string, number>, parts: Partial<MemberMetrics> = {}): ObservedWire {
  const notSeen = { kind: 'not-seen' as const, why: 'TLS is off' }
  const read: MemberMetrics = {
    activePeers: new Map(Object.entries(up)),
    hasLeader: true,
    proposalsApplied: 100n,
    startedAtMs: undefined,
    quotaBytes: undefined,
    dbSizeInUseBytes: undefined,
    ...parts,
  }
  return { server: notSeen, peer: notSeen, metrics: { kind: 'read', metrics: read } }
}

/** Three members without problems, except for the given changes. */
export function reading(
  hosts: Record<string, ObservedHost> = {},
  parts: Partial<Omit<StatusReading, 'observed'>> = {},
): StatusReading {
  const of = parts.cluster ?? cluster()
  const all = of.nodes.map(({ name }): [string, ObservedHost] => [name, hosts[name] ?? host(of, name)])
  return {
    cluster: of,
    observed: { hosts: new Map(all) },
    wire: new Map([
      ['node1', metrics({ b2: 1, c3: 1 })],
      ['node2', metrics({ a1: 1, c3: 1 })],
      ['node3', metrics({ a1: 1, b2: 1 })],
    ]),
    asked: { through: 'node1', alarms: [], others: new Map() },
    drift: { kind: 'seen', changes: [], refused: [] },
    operation: undefined,
    warnings: [],
    now,
    ...parts,
  }
}
