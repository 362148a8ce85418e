import { DeployError, DeployErrors, exitCode, refusedError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { commandTraits } from '#engine/command-traits.ts'
import type { Emit } from '#engine/events.ts'
import type { Cluster } from '#inventory/model.ts'
import type { Session } from '#session/session.ts'
import { Reopen, type FetchingSession, type SharedRun } from '#session/sharing.ts'
import { connected } from '../hosts/shelves.ts'
import { reportDifference, updateAdvice, warnIfOutdated } from '../standing/report.ts'
import { compareAfterFetch, compareWithSharedState, type SyncStatus } from '../standing/working-cluster.ts'
import { hostsHolding } from '../sync/survey.ts'
import { Keeper } from './keeper.ts'
import { ifUpToDate } from './optimistic.ts'
import { fetchNewer, partsOf, type SharedStateParts } from './parts.ts'
import { warnOfObstacle } from './report.ts'

type Work = (session: Session) => Promise<ExitCode>

/**
 * Wraps a command on a cluster with a shared state: an encrypted copy of `pki/` and the inventory on the hosts, through
 * which several administrators work together. This fetches a newer state before the command, and a `Keeper` stores the
 * command's changes. If something prevents storing, that error is the keeper's `obstacle`. Of the `parts`, `local` is
 * this machine's copy, `shelves` accesses those on the hosts, and `replica` keeps them in sync.
 *
 * A command can vary this with its trait `sharedState`:
 * - `own`: it fetches and stores the state itself.
 * - `with the first probe`: it starts at once, and the check for a newer state is part of its first read of the hosts.
 * - `required`: a failed fetch is an error, not a warning.
 * - `proven first`: it is refused at the start if no state could be stored, or if the passphrase is wrong.
 * - `checked first`: the same, without the slow test of the passphrase.
 * - `locked`: it runs under the hosts' locks, although it changes no host.
 */
export async function around(session: Session, { command, options }: SharedRun, work: Work): Promise<ExitCode> {
  const { sharedState } = commandTraits(command)
  if (sharedState === 'own') return work(session)
  const parts = partsOf(session, command)
  const keeper = new Keeper(session, command, parts, await compareAfterFetch(session.cluster, command))
  // `down --purge` deletes the state, so it needs no passphrase.
  const purges = 'purge' in options
  try {
    const code = await fetchAndWork(
      keeper,
      parts,
      { command, options, provesKeyFirst: sharedState === 'proven first' && !purges },
      work,
    )
    const isDone = code === exitCode.done
    if (purges && isDone) await removeEverywhere(session, parts)
    else await finish(keeper, isDone)
    if (isDone) await removeFromRemovedHosts(keeper, parts)
    await reportLeftovers(keeper, parts, command)
    return code
  } catch (error) {
    // `Reopen` is no failure: it starts the session again after a fetch or an edit has changed the inventory.
    if (session.signal.aborted || error instanceof Reopen) throw error
    // Even a failed command may have changed `pki/`, so try to store that. An obstacle is shown as a warning, unless it
    // is the error that is thrown anyway.
    if (error !== keeper.obstacle) await keeper.finish(false).catch(() => {})
    if (error !== keeper.obstacle && keeper.obstacle !== undefined) warnOfObstacle(session, keeper.obstacle)
    // Blame an outdated inventory only if no host was changed. After a change, this run's inventory is the applied one.
    if (session.changed.size === 0) replaceOldAdvice(keeper.inventory.standing, error)
    throw error
  } finally {
    keeper.close()
  }
}

/**
 * Returns the cluster that a command works on. That is `written`, the one of the local file, unless a colleague has
 * applied a newer inventory and the command uses those values instead.
 */
export async function workingCluster(written: Cluster, command: string | undefined, emit?: Emit): Promise<Cluster> {
  const syncStatus = await compareWithSharedState(written, command)
  if (emit !== undefined) warnIfOutdated(emit, syncStatus)
  return syncStatus.cluster
}

/** Only fetches a newer state, for a command that does not run through `around`. */
export async function fetch(session: FetchingSession, command: string): Promise<void> {
  const obstacle = await tryToFetch(session, partsOf(session, command))
  if (obstacle !== undefined && commandTraits(command).sharedState === 'required') throw obstacle
  if (obstacle !== undefined) warnOfObstacle(session, obstacle)
  warnIfOutdated(session.emit, await compareAfterFetch(session.cluster, command))
}

async function fetchAndWork(
  keeper: Keeper,
  parts: SharedStateParts,
  { command, options, provesKeyFirst }: SharedRun & { provesKeyFirst: boolean },
  work: Work,
): Promise<ExitCode> {
  const { session } = keeper
  const { kind, sharedState } = commandTraits(command)
  if (sharedState === 'with the first probe' && mayBeginAtOnce(keeper, parts)) {
    await keeper.begin()
    const code = await ifUpToDate(session, parts, work)
    // With `outdated`, the hosts have a newer state: fetch it, and run the command again.
    if (code !== 'outdated') return code
  }
  keeper.notFetched = await tryToFetch(session, parts)
  keeper.obstacle = keeper.notFetched
  await keeper.begin(await compareAfterFetch(session.cluster, command))
  await reportOutdated(keeper, parts, { command, options })
  // A command that repairs a broken cluster (`isRescue`) continues although no state can be stored, so warn now.
  if (keeper.obstacle !== undefined && keeper.isRescue) warnOfObstacle(session, keeper.obstacle)
  // Such a command runs unattended, and prints no warnings if it has nothing to do. Fail now, or the problem would stay
  // unnoticed until a certificate must be renewed.
  if (keeper.obstacle !== undefined && sharedState === 'required') throw keeper.obstacle
  // Such a command hands out certificate requests, whose keys in `pki/` must be stored.
  if (sharedState === 'locked') return keeper.changing(() => work(session))
  if (provesKeyFirst) await keeper.prove()
  if (sharedState === 'checked first') keeper.refuseUnstorable()
  if (sharedState === 'checked first' || (sharedState === 'proven first' && kind === 'changes'))
    await keeper.inventory.askIfOutdated()
  return work(session)
}

/**
 * Whether the command may start before the check for a newer state. Not if the local copy needs attention, or if the
 * inventory is outdated: `up` would then ask a question before it has read the hosts.
 */
function mayBeginAtOnce({ inventory: { standing } }: Keeper, { local, replica }: SharedStateParts): boolean {
  const position = local.position()
  // No state was fetched yet, an earlier run or fetch has not ended properly, or `pki/` has lost files.
  if (position.base === undefined || position.busy !== undefined || replica.lacksFiles()) return false
  return standing.outdated === undefined && !replica.hasUnstored()
}

/**
 * Fetches a newer state, and returns a failure instead of throwing it. The failure only matters once a state must be
 * stored.
 */
async function tryToFetch(
  { emit, signal }: FetchingSession,
  parts: SharedStateParts,
): Promise<DeployError | undefined> {
  try {
    await fetchNewer(parts, emit)
    return undefined
  } catch (error) {
    if (signal.aborted || !(error instanceof DeployError)) throw error
    return error
  }
}

/**
 * Stores the last changes of a run. Whatever the hosts have received is stored already. So a failure here is only a
 * warning if another run has taken the locks since, if the command is a repair, or if it applies no inventory.
 */
async function finish(keeper: Keeper, isDone: boolean): Promise<void> {
  try {
    await keeper.finish(isDone)
  } catch (error) {
    const isAnotherRunAhead = error instanceof DeployError && ['cluster-locked', 'state-changed'].includes(error.code)
    if (!(error instanceof DeployError) || !(isAnotherRunAhead || keeper.isRescue || !keeper.isApplying)) throw error
    const message = `the last changes of this run are not in the shared state: ${error.message}`
    keeper.session.emit({ type: 'warning', message, next: [`to store them: ${suggest`up`}`] })
  }
}

/**
 * Reports an outdated inventory. A command that changes the cluster also offers to update the file, but not with
 * `--yes`, which answers only the command's own questions.
 */
async function reportOutdated(keeper: Keeper, { local }: SharedStateParts, run: SharedRun): Promise<void> {
  const { session } = keeper
  // `standing` says how the local file (`written`) compares with the inventory that was last applied to the cluster.
  const { standing } = keeper.inventory
  const { outdated, written } = standing
  if (outdated === undefined) return
  const { kind, inventory } = commandTraits(run.command)
  if (kind === 'changes' && process.stdin.isTTY && run.options.yes !== true) {
    const update = await (await import('../standing/update.ts')).offerUpdate(session, local, written, outdated)
    keeper.inventory.isUpdateDeclined = update.kind === 'declined'
    if (update.kind === 'edited') throw new Reopen(update.cluster)
    if (update.kind === 'copied')
      throw refusedError({ message: 'the updated inventory must be loaded again', next: 'run the same command again' })
  }
  // `plan` previews the local file, so it shows the difference. `up` applies the file, and asks before it does so.
  if (inventory === 'previews') reportDifference(session, local, outdated)
  if (inventory !== 'applies') warnIfOutdated(session.emit, standing)
}

/**
 * Replaces the advice of errors that an outdated inventory has caused. The usual advice would undo newer changes, for
 * example by removing a new member.
 */
function replaceOldAdvice({ outdated, conduct, written }: SyncStatus, error: unknown): void {
  // The local file is to blame only if the command has used it (`own`), and it is known to lack changes.
  if (outdated === undefined || conduct !== 'own' || outdated.difference === 'unknown') return
  for (const problem of error instanceof DeployErrors ? error.problems : [error])
    if (problem instanceof DeployError && outdatedInventoryCodes.has(problem.code))
      problem.next.splice(
        0,
        Infinity,
        `${written.file} lacks changes of the applied inventory`,
        ...updateAdvice(outdated, written.file),
      )
}

const outdatedInventoryCodes = new Set([
  'address-differs',
  'cannot-resume',
  'data-path-changed',
  'member-not-in-inventory',
  'not-a-member',
  'signer-differs',
  'version-differs',
])

/** Warns if the state could not be fetched or stored, or if `pki/` and the hosts do not have the same one. */
async function reportLeftovers(keeper: Keeper, parts: SharedStateParts, command: string): Promise<void> {
  const { session, obstacle, isApplying } = keeper
  const { local, replica } = parts
  if (obstacle !== undefined) return warnOfObstacle(session, obstacle)
  // Only the commands that are run routinely, such as `status`, remind the user. A run that applies the inventory has
  // just stored the state itself, and so will another run that is using the local copy.
  if (isApplying || commandTraits(command).sharedState !== 'with the first probe' || local.isInUse()) return
  const position = local.position()
  const lacking = hostsHolding(replica.held, (id) => id !== position.base?.id)
  const next = [`to store it: ${suggest`up`}`]
  if (replica.hasUnstored())
    session.emit({ type: 'warning', message: 'pki/ has changes that are not in the shared state', next })
  else if (lacking.length > 0)
    session.emit({
      type: 'warning',
      host: lacking.join(', '),
      message: 'the newest shared state is missing here',
      next,
    })
}

/**
 * Deletes the shared state for `down --purge`. A plain `down` keeps it, so that other controllers learn that the
 * cluster was removed.
 */
async function removeEverywhere({ connections }: Session, { shelves, local }: SharedStateParts): Promise<void> {
  await Promise.all(connected(connections).map((host) => shelves.remove(host)))
  await local.forget()
}

/** Deletes the shared state from hosts that this run has removed from the inventory. */
async function removeFromRemovedHosts(
  { session, inventory }: Keeper,
  { shelves, replica }: SharedStateParts,
): Promise<void> {
  const removed = [...replica.held].filter(
    ([host, id]) => id !== undefined && inventory.cluster.nodes.every(({ name }) => name !== host),
  )
  for (const [host] of removed)
    await shelves.remove(host).catch((error: unknown) => {
      if (!(error instanceof DeployError)) throw error
      session.emit({ type: 'warning', host, message: `the encrypted state stays on this host: ${error.message}` })
    })
}
