import { layoutOf } from '#deployed/layout.ts'
import type { DesiredState } from '#desired/state.ts'
import type { Stage, Step } from '#engine/playbook.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import type { Cluster, Tls } from '#inventory/model.ts'
import { isLoopback } from '#inventory/network/urls.ts'
import { isHealthy } from '#observe/members.ts'
import { reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import type { ClusterChange } from '#session/stages/cluster-change.ts'

/**
 * The goal of one stage while TLS is being enabled: first the client port serves both http and https, then the members
 * use TLS between them, and last http is closed.
 */
export type TlsTarget = 'both for clients' | 'TLS between members' | 'TLS alone'

/** Which ports still serve plain http at each stage, in the order of the stages. */
const plainPortsAt: Record<TlsTarget, Tls['plain']> = {
  'both for clients': { peers: true, clients: true },
  'TLS between members': { peers: false, clients: true },
  'TLS alone': undefined,
}

/** Gives each stage of `tls enable` its TLS settings. A stage without a `TlsTarget` gets those of the first one. */
export const enablingTls = {
  clusterAt: (cluster, target) => withTlsStage(cluster, isTlsTarget(target) ? target : 'both for clients'),
} satisfies ClusterChange

/**
 * For a member that joins during `tls enable`: gives it the settings of the last stage that all healthy members have
 * reached. A later stage could close http on it before the user has moved the clients to https.
 */
export function tlsStageOfOthers(cluster: Cluster, others: ObservedState): ClusterChange {
  const urlsOfHealthy = reachedHosts(others).flatMap(([, hostState]) =>
    isHealthy(hostState) ? [listenUrlsOf(cluster, hostState)] : [],
  )
  const isReached = (target: TlsTarget): boolean => urlsOfHealthy.length > 0 && urlsOfHealthy.every(isReachedBy[target])
  const target = Object.keys(plainPortsAt).filter(isTlsTarget).findLast(isReached) ?? 'both for clients'
  return {
    clusterAt: (currentCluster) =>
      currentCluster.tls.mode === 'off' ? currentCluster : withTlsStage(currentCluster, target),
  }
}

function isTlsTarget(target: string | undefined): target is TlsTarget {
  return target !== undefined && Object.hasOwn(plainPortsAt, target)
}

export function withTlsStage(cluster: Cluster, target: TlsTarget): Cluster {
  const { plain: _, ...tls } = cluster.tls
  const plainPorts = plainPortsAt[target]
  return { ...cluster, tls: plainPorts === undefined ? tls : { ...tls, plain: plainPorts } }
}

/** Whether the host's member accepts clients without TLS. Undefined if the host has no settings. */
export function acceptsHttp(cluster: Cluster, hostState: ReachedHost): boolean | undefined {
  const { clients } = listenUrlsOf(cluster, hostState)
  return clients.length === 0 ? undefined : !hasOnlyTls(clients)
}

export interface TlsStage {
  name: string
  target: TlsTarget
  steps: readonly Step<DesiredState, ObservedState>[]
  /** If set, the run pauses after this stage, with this message. */
  pause?: string
}

/**
 * Adds to each stage the tests of whether all members have `reached` it, and whether any has (`begun`). The last stage
 * never counts as reached, because it must also update files that name a replaced member.
 */
export function tlsStages(stages: readonly TlsStage[]): Stage<DesiredState, ObservedState, TlsTarget>[] {
  return stages.map((stage) => ({
    ...stage,
    reached: ({ cluster }, observed) =>
      stage !== stages.at(-1) &&
      reachedHosts(observed).every(([, hostState]) => isReachedBy[stage.target](listenUrlsOf(cluster, hostState))),
    begun: ({ cluster }, observed) =>
      reachedHosts(observed).some(([, hostState]) => isReachedBy[stage.target](listenUrlsOf(cluster, hostState))),
  }))
}

interface ListenUrls {
  clients: string[]
  peers: string[]
}

/** Whether a member with these listen URLs has reached a target, or a later one. */
const isReachedBy: Record<TlsTarget, (urls: ListenUrls) => boolean> = {
  'both for clients': ({ clients }) => clients.some(isHttps),
  'TLS between members': ({ clients, peers }) => clients.some(isHttps) && peers.length > 0 && peers.every(isHttps),
  'TLS alone': ({ clients, peers }) => peers.every(isHttps) && hasOnlyTls(clients) && peers.length > 0,
}

/**
 * Whether these client URLs require TLS. Plain http on loopback is accepted for `client.loopback: 'http'`, unless the
 * same address also serves https.
 */
function hasOnlyTls(clients: readonly string[]): boolean {
  const staysPlain = (url: string): boolean =>
    isLoopback(socketAddressIn(url)?.address ?? '') && !clients.includes(url.replace('http:', 'https:'))
  return clients.some(isHttps) && clients.every((url) => isHttps(url) || staysPlain(url))
}

/**
 * The URLs on which a member listens. For a stopped member they come from its settings file. Otherwise it would seem to
 * have reached no stage, and the run would go back to http.
 */
function listenUrlsOf(cluster: Cluster, { process, files }: ReachedHost): ListenUrls {
  const environment = process?.environment ?? envValues(files.get(layoutOf(cluster).env)?.text ?? '')
  const urls = (name: string): string[] => environment[name]?.split(',') ?? []
  return { clients: urls('ETCD_LISTEN_CLIENT_URLS'), peers: urls('ETCD_LISTEN_PEER_URLS') }
}

export function isHttps(url: string): boolean {
  return url.startsWith('https:')
}
