import { HostSilent, refusedError, usageError } from '#base/errors.ts'
import { hostOf } from '#engine/observe.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { clientUrls, peerUrl } from '#inventory/network/urls.ts'
import { nodeEntry } from '#inventory/source/node-entry.ts'
import { askCluster } from '#observe/ask-cluster.ts'
import { nodeConfiguredIn } from '#observe/configured-endpoints.ts'
import { survivorsOf } from '#observe/data/member-data.ts'
import { isHealthy, memberList } from '#observe/members.ts'
import { hasPeerConnection } from '#observe/network/peer-connections.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { firstProblems } from '#preflight/first-problems.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'
import { confirmedOr } from '#session/confirm.ts'
import { observeEnded } from '#session/forget-ended.ts'
import type { Planning } from '../plan.ts'
import { isAmong, namesOf } from './members.ts'

/** The hosts that the user has confirmed with `--gone`. */
export function namedGone({ gone = '' }: { gone?: string }): string[] {
  return gone
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '')
}

/** Reasons not to continue without the hosts that cannot be read. */
export function checkGone(situation: Planning, named: readonly string[]): Promise<Problem[]> {
  const { whole } = situation
  const all = situation.found.observed
  const nodes = whole.cluster.nodes.filter(
    (node) => situation.settled === undefined || isAmong(situation.missing, node),
  )
  return firstProblems([
    () => checkSilent({ ...whole.cluster, nodes }, all),
    () => checkGoneNames(named, situation.gone, situation.session.cluster),
    () => checkStillConnected(whole.cluster, all, situation.settled === undefined ? situation.gone : situation.missing),
    () => checkReallyGone(whole.cluster, situation),
  ])
}

/** A host that refuses the login is alive, and may have the newest data. */
export function checkSilent({ nodes }: Cluster, observed: ObservedState): Problem[] {
  return nodes.flatMap((node) => {
    const found = observed.hosts.get(node.name)
    if (found?.kind !== 'unreachable' || found.error instanceof HostSilent) return []
    const also = [`this host may be alive; if you know that its member is gone, delete ${node.name} from the inventory`]
    return unreachableProblems(node, observed, { forming: true, also })
  })
}

export function checkGoneNames(named: readonly string[], gone: readonly Node[], { nodes }: Cluster): Problem[] {
  const names = namesOf(gone)
  const next =
    names.length === 0 ? 'no host is missing, so leave out --gone' : `the missing hosts are: ${names.join(',')}`
  return named
    .filter((name) => !names.includes(name))
    .map((name) => {
      const why = nodes.some((node) => node.name === name) ? 'this host answers' : 'the cluster has no such member'
      return { error: usageError(`--gone ${name}: ${why}`, next) }
    })
}

/** A serving cluster shows which members are alive, even if neither the controller nor a client port reaches them. */
export function checkStillConnected(cluster: Cluster, all: ObservedState, gone: readonly Node[]): Problem[] {
  const hosts = reachedHosts(all).map(([, on]) => on)
  if (gone.length === 0 || !hosts.some((on) => isHealthy(on))) return []
  const voters = memberList(all)?.filter(({ isLearner }) => !isLearner).length ?? cluster.nodes.length
  const left = hosts.filter((on) => on.process !== undefined && on.etcd?.status?.isLearner !== true).length
  const isMinority = left < quorumOf(voters)
  const alive = gone.filter((member) => isMinority || hasPeerConnection(all, [peerUrl(cluster, member)]))
  if (alive.length === 0) return []
  // A colleague may have added such a member, so its network is not at fault.
  const unlisted = alive.filter((member) => !isAmong(cluster.nodes, member))
  return refusalOn(namesOf(alive).join(', '), {
    message: isMinority
      ? `these members are not all gone: the cluster serves, although only ${left} of its ${voters} voters run on hosts that answer`
      : 'this member is not gone: the other members are connected to it',
    tried: 'read a key through the other members, and list their peer connections',
    next: [
      ...unlisted.map(belongsInInventory),
      `${unlisted.length > 0 ? 'if SSH does not reach a member: ' : ''}repair the network to each host, or switch it off`,
      'if it has died just now, run the same command again in a minute',
    ],
  })
}

function belongsInInventory(member: Node): string {
  return `it belongs in nodes of the inventory: ${nodeEntry(member.name, member)}`
}

/** Looks for signs of life: by SSH from the controller, and at the client ports from a survivor. */
async function checkReallyGone(inventory: Cluster, situation: Planning): Promise<Problem[]> {
  const { session, observed, clusterId, hasEnded } = situation
  // A member that an earlier run has given up must not keep the new cluster from being completed.
  const gone = situation.settled === undefined ? situation.gone : situation.missing
  const { cluster, connections, signal } = session
  const survivors = cluster.nodes.filter(({ name }) => survivorsOf(cluster, observed).includes(name))
  const [node] = survivors
  const others = gone.filter(({ guessed }) => guessed !== true).flatMap((member) => clientUrls(cluster, member))
  const known = situation.found.asked.find(
    (each) => each.through === node?.name && others.every((url) => each.others.has(url)),
  )
  const [states, asked] = await Promise.all([
    // This run has waited for the hosts of the inventory already.
    observeEnded(
      session,
      gone.filter((member) => !isAmong(inventory.nodes, member)),
      (settings) => nodeConfiguredIn(survivors, settings) !== undefined,
    ),
    node && others.length > 0
      ? (known ?? askCluster(cluster, { node, host: hostOf(connections, node.name), others }, signal))
      : undefined,
  ])
  return gone.flatMap((member) => {
    const { name, peer } = member
    if (states.get(member) === 'runs')
      return refusalOn(name, {
        message: `this member is not gone: its host ${peer.address} answers, and may have the newest data`,
        next: belongsInInventory(member),
      })
    const url = clientUrls(cluster, member).find((each) => {
      const answered = asked?.others.get(each)?.status?.clusterId
      return answered !== undefined && (hasEnded || answered === clusterId)
    })
    if (url === undefined) return []
    return refusalOn(name, {
      message: `this member is not gone: it answers clients at ${url}`,
      tried: `ask it from ${asked?.through}`,
      next: 'repair the network to this host, or switch the host off',
    })
  })
}

/** `--yes` does not answer this question: no program can know what happens beyond a broken network. */
export async function confirmGone(
  { session: { ask }, missing, found }: Planning,
  named: readonly string[],
  finish: string,
): Promise<void> {
  const unconfirmed = missing.filter(({ name }) => !named.includes(name))
  if (unconfirmed.length === 0) return
  await found.silence.waitOut()
  const hosts = unconfirmed.map(({ name, peer }) => `${name} (${peer.address})`).join(', ')
  const danger = `${hosts} cannot be reached, but may still serve clients beyond a broken network`
  await confirmedOr(
    ask,
    {
      question: `${danger}. Have you made sure that each is dead or switched off?`,
      flag: `--gone ${namesOf(unconfirmed).join(',')}`,
    },
    refusedError({
      message: danger,
      next: [
        'if they can be repaired, do that instead: then no write is lost',
        'otherwise make sure that they are dead or switched off, for example in the console of your provider',
        `then: ${finish}`,
      ],
    }),
  )
}
