import { HostSilent, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Connection } from '#host/host.ts'
import type { Node, NodeName } from '#inventory/model.ts'
import { nodeConfiguredIn } from '#observe/configured-endpoints.ts'
import { reachedHosts } from '#observe/state.ts'
import type { RecordedMember } from '#pki/state.ts'
import { closeAll, shortenedTimeoutMs } from '#session/connect.ts'
import { observeFormerMembers } from '#session/forget-former-members.ts'
import type { Session } from '#session/session.ts'
import { runs } from '#steps/stop.ts'
import { removeUploads } from '../on-hosts/upload.ts'
import { hostsToProveDead } from './dead-hosts.ts'
import { isAmong, namesOf } from './members.ts'
import type { Situation } from './situation.ts'
import { startMembers } from './stop-members.ts'

/**
 * Tries the dead hosts once more. If one has come back, this undoes the preparation, starts the members that this run
 * has stopped, and refuses. `logins` resolves when the first login to each host has ended.
 */
export async function requireStillDead(situation: Situation, logins: Promise<void>): Promise<void> {
  const { fullSession, session, observed } = situation
  const deadHosts = hostsToProveDead(situation)
  if (deadHosts.length === 0) return
  const [answering] = await Promise.all([readAnsweringHosts(fullSession, deadHosts), logins])
  const lateLogins = deadHosts.filter(
    (member) => isAmong(fullSession.cluster.nodes, member) && hasAnswered(fullSession.connections.get(member.name)),
  )
  const back = namesOf([...answering, ...lateLogins])
  if (back.length === 0) return

  if (situation.settled === undefined) {
    const stoppedByThisRun = reachedHosts(observed).flatMap(([host, hostState]): NodeName[] =>
      runs(hostState) && session.changed.has(host) ? [host] : [],
    )
    if (stoppedByThisRun.length > 0) await startMembers(session, stoppedByThisRun)
    await removeUploads(session)
  }
  throw refusedError({
    code: 'member-not-gone',
    host: back.join(', '),
    message: 'this host is not gone: it has answered after all, so no data was replaced',
    tried: 'log in by SSH',
    next: [
      `to see whether the cluster serves again: ${suggest`status`}`,
      'if the restore is still needed, run the command again, without this host in --gone',
    ],
  })
}

/**
 * Refuses to resume a restore if hosts that an earlier run has declared dead are back, and are a quorum of the old
 * cluster: the new cluster would serve beside it. Once the new cluster may have served, completing it comes first.
 */
export async function refuseReturnedQuorum({ fullSession, stage, gone, survivors }: Situation): Promise<void> {
  const quorum = quorumOf(new Set([...survivors, ...namesOf(gone)]).size)
  if (stage === 'begun' || gone.length < quorum) return
  const back = namesOf(await readAnsweringHosts(fullSession, gone))
  if (back.length < quorum) return
  throw refusedError({
    code: 'member-not-gone',
    host: back.join(', '),
    message: 'these hosts are back with a quorum of the old cluster, so two clusters would serve',
    tried: 'log in by SSH, and look for the unit of the member',
    next: [
      'if clients have written to them since, save a snapshot there with etcdctl: the restored data lacks these writes',
      'switch them off so that they cannot start again, then run the same command again',
    ],
  })
}

/** The cluster may be down meanwhile, so only a host that shows a sign of life within this time gets its full time. */
const signOfLifeMs = 1000

async function readAnsweringHosts(session: Session, deadHosts: readonly RecordedMember[]): Promise<Node[]> {
  const {
    nodes,
    timeouts: { connectMs },
  } = session.cluster
  // A `guessed` member has an unverified address, which is never contacted.
  const knownHosts = deadHosts.filter(({ guessed }) => guessed !== true)
  const suspects = await hostsThatAnswer(session, knownHosts, shortenedTimeoutMs(connectMs, signOfLifeMs))
  const listed = suspects.filter((member) => isAmong(nodes, member))
  // The SSH address of a member that has left the inventory may lead to another machine, so look at its unit.
  const unlisted = suspects.filter((member) => !listed.includes(member))
  const [answering, states] = await Promise.all([
    hostsThatAnswer(session, listed, connectMs),
    observeFormerMembers(session, unlisted, (settings) => nodeConfiguredIn(nodes, settings) !== undefined),
  ])
  return [...answering, ...unlisted.filter((member) => states.get(member) === 'runs')]
}

async function hostsThatAnswer(
  { signal, reveal }: Session,
  members: readonly RecordedMember[],
  timeoutMs: number,
): Promise<RecordedMember[]> {
  if (members.length === 0) return []
  const { connectAll } = await import('#host/connect.ts')
  const targets = new Map(members.map(({ name, ssh }) => [name, ssh]))
  const connections = await connectAll(targets, {
    concurrency: members.length,
    signal,
    timeoutMs,
    revealSecret: reveal,
  })
  closeAll(connections)
  signal.throwIfAborted()
  return members.filter(({ name }) => hasAnswered(connections.get(name)))
}

/** A host that refuses the login is alive too. */
function hasAnswered(connection: Connection | undefined): boolean {
  return connection !== undefined && !(connection.kind === 'unreachable' && connection.error instanceof HostSilent)
}
