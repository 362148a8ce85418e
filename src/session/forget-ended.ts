import { refusedError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { runScript } from '#engine/run-script.ts'
import { managedBy } from '#observe/foreign/ownership.ts'
import { isSamePlace, type RecordedMember } from '#pki/state.ts'
import { endedMembersOf, endedWarning, isOfPresentCluster } from '#preflight/members/ended.ts'
import { closeAll } from './connect.ts'
import type { Session } from './session.ts'

/**
 * Forgets members of ended clusters that are stopped now, so that later commands do not warn about them. Returns a
 * problem for each member that `recover` has left out: an error if it is back, otherwise a warning. `silent`: those
 * that the command has just waited for.
 */
export async function forgetStopped(
  session: Pick<Session, 'cluster' | 'state' | 'reveal' | 'signal' | 'untilStateIsChecked'>,
  silent: readonly RecordedMember[] = [],
): Promise<Problem[]> {
  const { cluster } = session
  const store = await session.state.openPki()
  const ended = endedMembersOf(cluster, store)
  const states = await observeEnded(
    session,
    ended.filter((member) => !silent.some((each) => isSamePlace(each, member))),
    (settings) => isOfPresentCluster(store, settings),
  )
  const stopped = ended.filter((member) => states.get(member) === 'stopped')
  if (stopped.length > 0) {
    await session.untilStateIsChecked?.()
    // If `pki/` cannot be written, later commands warn again, but this one can continue.
    await store?.records.forgetEnded((member) => stopped.some((each) => isSamePlace(each, member))).catch(() => {})
  }
  return ended
    .filter((member) => member.gone === true && !stopped.includes(member))
    .map((member) =>
      states.has(member)
        ? { error: endedWarning(cluster, member, 'still runs') }
        : { error: endedWarning(cluster, member, 'may still run'), warning: true },
    )
}

/** Ends a command that has done its own work with an error, if `forgetStopped` has found that gone hosts are back. */
export function reportGone(session: Session, problems: readonly Problem[]): void {
  refuse(session, problems, 'the cluster is ready, but hosts of the old cluster are back')
}

/**
 * Forgets the member of an ended cluster on a host that no longer exists. The host is given by its address, as the
 * current cluster may use its name again. Returns false if no ended cluster had a member there.
 */
export async function forgetHost(
  { emit, ...session }: Pick<Session, 'cluster' | 'state' | 'emit' | 'reveal' | 'signal'>,
  address: string,
): Promise<boolean> {
  const { cluster } = session
  const store = await session.state.openPki()
  const members = (store?.records.ended ?? []).filter(({ peer }) => peer.address === address)
  const states = await observeEnded(session, members, (settings) => isOfPresentCluster(store, settings))
  const running = members.find((member) => states.get(member) === 'runs')
  if (running !== undefined) {
    const { message, next } = endedWarning(cluster, running, 'still runs')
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

type EndedState = 'stopped' | 'runs'

/**
 * Reads the hosts of members of ended clusters. Never prompts the user, and waits only a few seconds per host. A member
 * has no state if its SSH address leads to another one by now, which `isOtherMember` tells by token or peer URL.
 */
export async function observeEnded<Member extends RecordedMember>(
  { cluster, reveal, signal }: Pick<Session, 'cluster' | 'reveal' | 'signal'>,
  members: readonly Member[],
  isOtherMember: (settings: string) => boolean = () => false,
): Promise<Map<Member, EndedState>> {
  const asked = members.filter(({ guessed }) => guessed !== true)
  if (asked.length === 0) return new Map()
  const { connectAll } = await import('#host/connect.ts')
  const { unit, env } = layoutOf(cluster)
  const keyOf = ({ name, peer }: Member): string => `${name} at ${peer.address}`
  const connections = await connectAll(new Map(asked.map((member) => [keyOf(member), member.ssh])), {
    concurrency: cluster.concurrency,
    signal,
    timeoutMs: patienceMs,
    revealSecret: reveal,
  })
  try {
    const states = await Promise.all(
      asked.map(async (member): Promise<[Member, EndedState][]> => {
        const connection = connections.get(keyOf(member))
        if (connection?.kind !== 'connected') return []
        const script = { text: unitScript, args: [`${cluster.service.name}.service`, unit, env] }
        const options = { what: 'see whether the member is stopped', signal, timeoutMs: patienceMs }
        const answer = await runScript(connection.host, script, options).catch(() => undefined)
        signal.throwIfAborted()
        const stdout = answer?.stdout ?? ''
        const state = isOtherMember(stdout) ? undefined : readState(cluster.name, stdout, member)
        return state === undefined ? [] : [[member, state]]
      }),
    )
    return new Map(states.flat())
  } finally {
    closeAll(connections)
  }
}

const patienceMs = 3000

const unitScript = shellFile(import.meta.url, './read-unit-state.sh')

/**
 * An enabled unit counts as running, as it starts at the next boot. If the unit now belongs to another cluster, the old
 * member counts as stopped.
 */
export function readState(
  cluster: string,
  stdout: string,
  { gone }: Pick<RecordedMember, 'gone'> = {},
): EndedState | undefined {
  const active = /^ActiveState=(.*)$/m.exec(stdout)?.[1]
  if (active === undefined) return undefined
  if ((managedBy(stdout) ?? cluster) !== cluster) return 'stopped'
  // Report a member that `recover` has left out as running, so that pki/ remembers it until `member remove` cleans up.
  if (gone === true && managedBy(stdout) === cluster) return 'runs'
  const isEnabled = /^UnitFileState=enabled/m.test(stdout)
  return ['inactive', 'failed'].includes(active) && !isEnabled ? 'stopped' : 'runs'
}
