import { refusedError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { runScript } from '#engine/run-script.ts'
import { clusterTokenIn } from '#observe/cluster-token.ts'
import { managedBy } from '#observe/foreign/ownership.ts'
import { replacementProof } from '#pki/replacement-proof.ts'
import { hasSamePeerAddress, type RecordedMember } from '#pki/state.ts'
import {
  formerMembersOutside,
  formerMemberWarning,
  isOfPresentCluster,
  type Activity,
} from '#preflight/members/former-members.ts'
import { closeAll } from './connect.ts'
import type { Session } from './session.ts'

/**
 * The local directory `pki/` lists the members of earlier clusters that were shut down or replaced, so that commands
 * can warn while one may still run. This contacts their hosts, and drops those that are cleaned up from the list. The
 * hosts of `unresponsive` are not tried, as the command has just waited for them.
 *
 * Returns a problem for each remaining member that the user has declared dead in a `recover`: an error if its host is
 * back, otherwise a warning.
 */
export async function forgetStopped(
  session: Pick<Session, 'cluster' | 'state' | 'reveal' | 'signal' | 'untilStateIsChecked'>,
  unresponsive: readonly RecordedMember[] = [],
): Promise<Problem[]> {
  const { cluster } = session
  const store = await session.state.openPki()
  const formerMembers = formerMembersOutside(cluster, store)
  const states = await observeFormerMembers(
    session,
    formerMembers.filter((member) => !unresponsive.some((each) => hasSamePeerAddress(each, member))),
    (settings) => isOfPresentCluster(store, settings),
  )
  const cleanedUp = formerMembers.filter((member) => states.get(member) === 'stopped')
  if (cleanedUp.length > 0) {
    // Before writing to `pki/`, wait for the check that no other administrator has a newer copy of it.
    await session.untilStateIsChecked?.()
    // If `pki/` cannot be written, later commands warn again, but this one can continue.
    await store?.records
      .forgetEnded((member) => cleanedUp.some((each) => hasSamePeerAddress(each, member)))
      .catch(() => {})
  }
  // `gone` marks a member that was declared dead. It is in `states` only if its host has answered after all.
  return formerMembers
    .filter((member) => member.gone === true && !cleanedUp.includes(member))
    .map((member) =>
      states.has(member)
        ? {
            error: formerMemberWarning(
              cluster,
              member,
              states.get(member) === 'refuses' ? 'refuses to start' : 'still runs',
            ),
          }
        : { error: formerMemberWarning(cluster, member, 'may still run'), warning: true },
    )
}

/**
 * Reports the problems from `forgetStopped` after a command's own work. Throws if hosts that were declared dead are
 * back.
 */
export function reportFormerMembers(session: Session, problems: readonly Problem[]): void {
  refuse(session, problems, 'the cluster is ready, but hosts of the old cluster are back')
}

/**
 * Forgets the member of an earlier cluster on a host that no longer exists. The host is given by its address, as the
 * current cluster may use its name again. Returns false if no earlier cluster had a member there.
 */
export async function forgetHost(
  { emit, ...session }: Pick<Session, 'cluster' | 'state' | 'emit' | 'reveal' | 'signal'>,
  address: string,
): Promise<boolean> {
  const { cluster } = session
  const store = await session.state.openPki()
  const members = (store?.records.ended ?? []).filter(({ peer }) => peer.address === address)
  const states = await observeFormerMembers(session, members, (settings) => isOfPresentCluster(store, settings))
  const running = members.find((member) => ['runs', 'refuses'].includes(states.get(member) ?? ''))
  if (running !== undefined) {
    const { message, next } = formerMemberWarning(cluster, running, activityOf(states.get(running)))
    throw refusedError({ message, next: next.slice(0, 1) })
  }
  if (members.length === 0) return false
  await store?.records.forgetEnded(({ peer }) => peer.address === address)
  emit({
    type: 'note',
    message: `${address}: the member of the ended cluster is no longer recorded`,
    stateChanged: true,
  })
  return true
}

/**
 * `runs`: the member runs, or will at the next boot. `refuses`: it has learned that its cluster was replaced, and stays
 * down. `disabled`: it no longer starts, but its host was not cleaned up. `stopped`: the host no longer has a unit of
 * that cluster.
 */
export type FormerMemberState = 'stopped' | 'disabled' | 'refuses' | 'runs'

/** The words for a state in a warning. It is undefined if the host was not read. */
export function activityOf(state: FormerMemberState | undefined): Activity {
  if (state === 'runs') return 'still runs'
  if (state === 'refuses') return 'refuses to start'
  return state === 'disabled' ? 'still has its timers and secrets' : 'may still run'
}

/**
 * Reads the hosts of members of earlier clusters. Asks no questions, and waits only a few seconds per host. The result
 * omits a member if its host does not answer, or if its SSH address now leads to another member, which `isOtherMember`
 * recognises by token or peer URL.
 */
export async function observeFormerMembers<Member extends RecordedMember>(
  { cluster, reveal, signal }: Pick<Session, 'cluster' | 'reveal' | 'signal'>,
  members: readonly Member[],
  isOtherMember: (settings: string) => boolean = () => false,
): Promise<Map<Member, FormerMemberState>> {
  // `guessed` means that the member's SSH address was never known for sure. It may lead to another machine, so never
  // connect to it.
  const toContact = members.filter(({ guessed }) => guessed !== true)
  if (toContact.length === 0) return new Map()
  const { connectAll } = await import('#host/connect.ts')
  const { unit, env, refusal } = layoutOf(cluster)
  const keyOf = ({ name, peer }: Member): string => `${name} at ${peer.address}`
  const connections = await connectAll(new Map(toContact.map((member) => [keyOf(member), member.ssh])), {
    concurrency: cluster.concurrency,
    signal,
    timeoutMs: hostTimeoutMs,
    revealSecret: reveal,
  })
  try {
    const states = await Promise.all(
      toContact.map(async (member): Promise<[Member, FormerMemberState][]> => {
        const connection = connections.get(keyOf(member))
        if (connection?.kind !== 'connected') return []
        const script = { text: unitScript, args: [`${cluster.service.name}.service`, unit, env, refusal] }
        const options = { what: 'see whether the member is stopped', signal, timeoutMs: hostTimeoutMs }
        const answer = await runScript(connection.host, script, options).catch(() => undefined)
        signal.throwIfAborted()
        const stdout = answer?.stdout ?? ''
        const state = isOtherMember(stdout) ? undefined : parseFormerMemberState(cluster.name, stdout, member)
        return state === undefined ? [] : [[member, state]]
      }),
    )
    return new Map(states.flat())
  } finally {
    closeAll(connections)
  }
}

const hostTimeoutMs = 3000

const unitScript = shellFile(import.meta.url, './read-unit-state.sh')

/**
 * Parses the output of read-unit-state.sh. An enabled unit counts as running, as it starts at the next boot. If the
 * unit now belongs to another cluster (`managedBy` returns its name), the old member counts as stopped.
 */
export function parseFormerMemberState(
  cluster: string,
  stdout: string,
  { gone }: Pick<RecordedMember, 'gone'> = {},
): FormerMemberState | undefined {
  const active = /^ActiveState=(.*)$/m.exec(stdout)?.[1]
  if (active === undefined) return undefined
  if ((managedBy(stdout) ?? cluster) !== cluster) return 'stopped'
  const token = clusterTokenIn(stdout)
  if (active !== 'active' && token !== undefined && stdout.includes(`refused ${replacementProof(token)}`))
    return 'refuses'
  // A member that `recover` has declared dead counts as running while its unit exists, so that pki/ keeps it until
  // `member remove` cleans up.
  if (gone === true && managedBy(stdout) === cluster) return 'runs'
  const isEnabled = /^UnitFileState=enabled/m.test(stdout)
  if (!['inactive', 'failed'].includes(active) || isEnabled) return 'runs'
  return managedBy(stdout) === cluster ? 'disabled' : 'stopped'
}
