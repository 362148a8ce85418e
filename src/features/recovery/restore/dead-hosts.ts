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
import type { RecordedMember } from '#pki/state.ts'
import { firstProblems } from '#preflight/first-problems.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'
import { confirmedOr } from '#session/confirm.ts'
import { observeFormerMembers } from '#session/forget-former-members.ts'
import { isAmong, namesOf } from './members.ts'
import { printConsequences } from './question.ts'
import type { Situation } from './situation.ts'

/**
 * A restore forms a new cluster without the hosts that are dead (`situation.gone`). If one of them were alive, two
 * clusters could serve, so this looks for signs of life. `named` are the hosts in `--gone`. Once a resumed run's data
 * is final (`settled`), only the hosts that have failed since the last run (`missing`) are checked.
 */
export function checkDeadHosts(situation: Situation, named: readonly string[]): Promise<Problem[]> {
  const { fullSession } = situation
  const observed = situation.observation.observed
  const nodes = fullSession.cluster.nodes.filter(
    (node) => situation.settled === undefined || isAmong(situation.missing, node),
  )
  return firstProblems([
    () => checkSilent({ ...fullSession.cluster, nodes }, observed),
    () => checkDeadHostNames(named, situation.gone, situation.session.cluster),
    () => checkStillConnected(fullSession.cluster, observed, hostsToProveDead(situation)),
    () => checkReallyGone(fullSession.cluster, situation),
  ])
}

/** Once the old data is given up, a host that an earlier run has declared dead must not hold up the new cluster. */
export function hostsToProveDead({ settled, gone, missing }: Situation): RecordedMember[] {
  return settled === undefined ? gone : missing
}

/**
 * Refuses hosts that answer, but cannot be read, as after a refused login. They are alive, and may have the newest
 * data. Only the error `HostSilent` means that a host gave no answer at all.
 */
export function checkSilent({ nodes }: Cluster, observed: ObservedState): Problem[] {
  return nodes.flatMap((node) => {
    const hostState = observed.hosts.get(node.name)
    if (hostState?.kind !== 'unreachable' || hostState.error instanceof HostSilent) return []
    const also = [`this host may be alive; if you know that its member is gone, delete ${node.name} from the inventory`]
    // With `forming` (a new cluster is being formed), the result is a refusal instead of a failure.
    return unreachableProblems(node, observed, { forming: true, also })
  })
}

/** Refuses the names in `--gone` (`named`) that are not among the unreachable hosts. */
export function checkDeadHostNames(
  named: readonly string[],
  deadHosts: readonly Node[],
  { nodes }: Cluster,
): Problem[] {
  const names = namesOf(deadHosts)
  const next =
    names.length === 0
      ? 'no host is missing, so leave out --gone'
      : `the missing hosts are: ${names.join(',')}; name them only if they cannot start again`
  return named
    .filter((name) => !names.includes(name))
    .map((name) => {
      const why = nodes.some((node) => node.name === name) ? 'this host answers' : 'the cluster has no such member'
      return { error: usageError(`--gone ${name}: ${why}`, next) }
    })
}

/** A serving cluster shows which members are alive, even if neither the controller nor a client port reaches them. */
export function checkStillConnected(cluster: Cluster, observed: ObservedState, deadHosts: readonly Node[]): Problem[] {
  const hosts = reachedHosts(observed).map(([, hostState]) => hostState)
  if (deadHosts.length === 0 || !hosts.some((hostState) => isHealthy(hostState))) return []
  const voters = memberList(observed)?.filter(({ isLearner }) => !isLearner).length ?? cluster.nodes.length
  const runningVoters = hosts.filter(
    (hostState) => hostState.process !== undefined && hostState.etcd?.status?.isLearner !== true,
  ).length
  // If the cluster serves although the reachable voters are a minority, some of the supposedly dead ones must be
  // voting.
  const isMinority = runningVoters < quorumOf(voters)
  const alive = deadHosts.filter((member) => isMinority || hasPeerConnection(observed, [peerUrl(cluster, member)]))
  if (alive.length === 0) return []
  // A live member that the inventory lacks may have been added by a colleague, so advise adding it there first.
  const unlisted = alive.filter((member) => !isAmong(cluster.nodes, member))
  return refusalOn(namesOf(alive).join(', '), {
    code: 'member-not-gone',
    message: isMinority
      ? `these members are not all gone: the cluster serves, although only ${runningVoters} of its ${voters} voters run on hosts that answer`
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
async function checkReallyGone(inventory: Cluster, situation: Situation): Promise<Problem[]> {
  const { session, observed, clusterId, hasEnded } = situation
  const deadHosts = hostsToProveDead(situation)
  const { cluster, connections, signal } = session
  const survivors = cluster.nodes.filter(({ name }) => survivorsOf(cluster, observed).includes(name))
  const [node] = survivors
  // A `guessed` member has an unverified address, which is never contacted.
  const deadUrls = deadHosts.filter(({ guessed }) => guessed !== true).flatMap((member) => clientUrls(cluster, member))
  // Reuse the answers from the start of the run, if this survivor has asked all these URLs.
  const earlierAnswers = situation.observation.asked.find(
    (each) => each.through === node?.name && deadUrls.every((url) => each.others.has(url)),
  )
  const [sshResults, clientAnswers] = await Promise.all([
    // Try SSH only for members that the inventory lacks, as this run has tried the others already.
    observeFormerMembers(
      session,
      deadHosts.filter((member) => !isAmong(inventory.nodes, member)),
      (settings) => nodeConfiguredIn(survivors, settings) !== undefined,
    ),
    node && deadUrls.length > 0
      ? (earlierAnswers ??
        askCluster(cluster, { node, host: hostOf(connections, node.name), others: deadUrls }, signal))
      : undefined,
  ])
  return deadHosts.flatMap((member) => {
    const { name, peer } = member
    if (sshResults.get(member) === 'runs')
      return refusalOn(name, {
        code: 'member-not-gone',
        message: `this member is not gone: its host ${peer.address} answers, and may have the newest data`,
        next: belongsInInventory(member),
      })
    // An etcd at that URL counts if it is of the old cluster. Once the old cluster is shut down, any etcd counts.
    const url = clientUrls(cluster, member).find((each) => {
      const answered = clientAnswers?.others.get(each)?.status?.clusterId
      return answered !== undefined && (hasEnded || answered === clusterId)
    })
    if (url === undefined) return []
    return refusalOn(name, {
      code: 'member-not-gone',
      message: `this member is not gone: it answers clients at ${url}`,
      tried: `ask it from ${clientAnswers?.through}`,
      next: 'repair the network to this host, or switch the host off',
    })
  })
}

/**
 * Asks whether the unreachable hosts cannot start again, unless `--gone` names them. `--yes` does not answer this
 * question: no program can know what happens beyond a broken network. `finish` is the command to run afterwards.
 */
export async function confirmDeadHosts(
  { session, missing }: Situation,
  named: readonly string[],
  { source, finish }: { source: string; finish: string },
): Promise<void> {
  const unconfirmed = missing.filter(({ name }) => !named.includes(name))
  if (unconfirmed.length === 0) return
  const hosts = unconfirmed.map(({ name, peer }) => `${name} (${peer.address})`).join(', ')
  const names = namesOf(unconfirmed).join(', ')
  const danger = `${hosts} cannot be reached, but may still serve clients beyond a broken network, or after a boot`
  const makeSure = `make sure that ${names} cannot start again: delete the machine or its disk, or keep it off the network`
  printConsequences(session, {
    source,
    lost: [`writes that only ${names} received will be lost`, `${hosts} cannot be reached, but may still run`],
    first: [makeSure],
  })
  await confirmedOr(
    session.ask,
    {
      question: `Have you made sure that ${names} cannot start again?`,
      flag: `--gone ${namesOf(unconfirmed).join(',')}`,
    },
    refusedError({
      code: 'gone-unconfirmed',
      message: danger,
      next: [
        'if they can be repaired, do that instead: then no write is lost',
        `otherwise ${makeSure}`,
        `only then: ${finish}`,
      ],
    }),
  )
}
