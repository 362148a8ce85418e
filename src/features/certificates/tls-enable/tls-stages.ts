import { layoutOf } from '#deployed/layout.ts'
import type { DesiredState } from '#desired/state.ts'
import type { Stage, Step } from '#engine/playbook.ts'
import { placeIn } from '#etcd/reported-url.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import type { Cluster, Tls } from '#inventory/model.ts'
import { isLoopback } from '#inventory/network/urls.ts'
import { isHealthy } from '#observe/members.ts'
import { reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import type { ClusterChange } from '#session/stages/cluster-change.ts'

/** The goal of one stage while TLS is being enabled. */
export type TlsTarget = 'both for clients' | 'TLS between members' | 'TLS alone'

const plain: Record<TlsTarget, Tls['plain']> = {
  'both for clients': { peers: true, clients: true },
  'TLS between members': { peers: false, clients: true },
  'TLS alone': undefined,
}

/** Clients can use http and https until a stage has another target. */
export const enablingTls = {
  clusterAt: (cluster, target) => withTlsStage(cluster, isTlsTarget(target) ? target : 'both for clients'),
} satisfies ClusterChange

/** Sets up a new member for the last stage that all healthy members have reached. A later one would skip the pause. */
export function likeOthers(cluster: Cluster, others: ObservedState): ClusterChange {
  const serving = reachedHosts(others).flatMap(([, on]) => (isHealthy(on) ? [listens(cluster, on)] : []))
  const isReached = (target: TlsTarget): boolean => serving.length > 0 && serving.every(reaches[target])
  const target = Object.keys(plain).filter(isTlsTarget).findLast(isReached) ?? 'both for clients'
  return { clusterAt: (now) => (now.tls.mode === 'off' ? now : withTlsStage(now, target)) }
}

function isTlsTarget(target: string | undefined): target is TlsTarget {
  return target !== undefined && Object.hasOwn(plain, target)
}

export function withTlsStage(cluster: Cluster, target: TlsTarget): Cluster {
  const { plain: _, ...tls } = cluster.tls
  const desired = plain[target]
  return { ...cluster, tls: desired === undefined ? tls : { ...tls, plain: desired } }
}

/** Whether the host's member accepts clients without TLS. Undefined if the host has no settings. */
export function acceptsHttp(cluster: Cluster, on: ReachedHost): boolean | undefined {
  const { clients } = listens(cluster, on)
  return clients.length === 0 ? undefined : !hasOnlyTls(clients)
}

export interface TlsStage {
  name: string
  target: TlsTarget
  steps: readonly Step<DesiredState, ObservedState>[]
  pause?: string
}

/**
 * The listen URLs of the members show whether a stage is reached. A later stage includes the earlier ones. The
 * last stage always runs, as it also updates files that name a replaced member.
 */
export function tlsStages(stages: readonly TlsStage[]): Stage<DesiredState, ObservedState, TlsTarget>[] {
  return stages.map((stage) => ({
    ...stage,
    reached: ({ cluster }, observed) =>
      stage !== stages.at(-1) && reachedHosts(observed).every(([, on]) => reaches[stage.target](listens(cluster, on))),
    begun: ({ cluster }, observed) =>
      reachedHosts(observed).some(([, on]) => reaches[stage.target](listens(cluster, on))),
  }))
}

interface Listens {
  clients: string[]
  peers: string[]
}

const reaches: Record<TlsTarget, (listens: Listens) => boolean> = {
  'both for clients': ({ clients }) => clients.some(isHttps),
  'TLS between members': ({ clients, peers }) => clients.some(isHttps) && peers.length > 0 && peers.every(isHttps),
  'TLS alone': ({ clients, peers }) => peers.every(isHttps) && hasOnlyTls(clients) && peers.length > 0,
}

/** `client.loopback: 'http'` keeps http on loopback, but no address serves both any longer. */
function hasOnlyTls(clients: readonly string[]): boolean {
  const staysPlain = (url: string): boolean =>
    isLoopback(placeIn(url)?.address ?? '') && !clients.includes(url.replace('http:', 'https:'))
  return clients.some(isHttps) && clients.every((url) => isHttps(url) || staysPlain(url))
}

/** A stopped member counts with the settings that it would start with. Otherwise the run would go back to http. */
function listens(cluster: Cluster, { process, files }: ReachedHost): Listens {
  const environment = process?.environment ?? envValues(files.get(layoutOf(cluster).env)?.text ?? '')
  const urls = (name: string): string[] => environment[name]?.split(',') ?? []
  return { clients: urls('ETCD_LISTEN_CLIENT_URLS'), peers: urls('ETCD_LISTEN_PEER_URLS') }
}

export function isHttps(url: string): boolean {
  return url.startsWith('https:')
}
