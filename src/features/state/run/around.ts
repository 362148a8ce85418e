import { DeployError, DeployErrors, exitCode, refusedError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { commandTraits } from '#engine/command-traits.ts'
import type { Emit } from '#engine/events.ts'
import type { Cluster } from '#inventory/model.ts'
import type { Session } from '#session/session.ts'
import { Reopen, type FetchingSession, type SharedRun } from '#session/sharing.ts'
import { connected } from '../hosts/shelves.ts'
import { reportDifference, updateAdvice, warnIfOutdated } from '../standing/report.ts'
import { compareAfterFetch, compareWithSharedState, type Standing } from '../standing/working-cluster.ts'
import { hostsHolding } from '../sync/survey.ts'
import { Keeper } from './keeper.ts'
import { ifUpToDate } from './optimistic.ts'
import { fetchNewer, partsOf, type Parts } from './parts.ts'
import { warnOfObstacle } from './report.ts'

type Work = (session: Session) => Promise<ExitCode>

export async function around(session: Session, { command, options }: SharedRun, work: Work): Promise<ExitCode> {
  const { sharedState } = commandTraits(command)
  if (sharedState === 'own') return work(session)
  const parts = partsOf(session, command)
  const keeper = new Keeper(session, command, parts, await compareAfterFetch(session.cluster, command))
  const purges = 'purge' in options
  try {
    const code = await fetchAndWork(
      keeper,
      parts,
      { command, options, proves: sharedState === 'proven first' && !purges },
      work,
    )
    const isDone = code === exitCode.done
    if (purges && isDone) await removeEverywhere(session, parts)
    else await finish(keeper, isDone)
    if (isDone) await removeFromRemovedHosts(keeper, parts)
    await reportLeftovers(keeper, parts, command)
    return code
  } catch (error) {
    if (session.signal.aborted || error instanceof Reopen) throw error
    if (error !== keeper.obstacle) await keeper.finish(false).catch(() => {})
    if (error !== keeper.obstacle && keeper.obstacle !== undefined) warnOfObstacle(session, keeper.obstacle)
    // Once the run has changed a host, its inventory counts as applied, and is no longer outdated.
    if (session.changed.size === 0) replaceOldAdvice(keeper.inventory.standing, error)
    throw error
  } finally {
    keeper.close()
  }
}

export async function workingCluster(written: Cluster, command: string | undefined, emit?: Emit): Promise<Cluster> {
  const standing = await compareWithSharedState(written, command)
  if (emit !== undefined) warnIfOutdated(emit, standing)
  return standing.cluster
}

export async function fetch(session: FetchingSession, command: string): Promise<void> {
  const obstacle = await obstacleOf(session, partsOf(session, command))
  if (obstacle !== undefined && commandTraits(command).sharedState === 'required') throw obstacle
  if (obstacle !== undefined) warnOfObstacle(session, obstacle)
  warnIfOutdated(session.emit, await compareAfterFetch(session.cluster, command))
}

async function fetchAndWork(
  keeper: Keeper,
  parts: Parts,
  { command, options, proves }: SharedRun & { proves: boolean },
  work: Work,
): Promise<ExitCode> {
  const { session } = keeper
  const { kind, sharedState } = commandTraits(command)
  if (sharedState === 'with the first probe' && mayBeginAtOnce(keeper, parts)) {
    await keeper.begin()
    const code = await ifUpToDate(session, parts, work)
    if (code !== 'outdated') return code
  }
  keeper.notFetched = await obstacleOf(session, parts)
  keeper.obstacle = keeper.notFetched
  await keeper.begin(await compareAfterFetch(session.cluster, command))
  await reportOutdated(keeper, parts, { command, options })
  if (keeper.obstacle !== undefined && keeper.isRescue) warnOfObstacle(session, keeper.obstacle)
  // Fail instead of warning: an unattended run with nothing to do prints no warnings, and the next renewal would fail.
  if (keeper.obstacle !== undefined && sharedState === 'required') throw keeper.obstacle
  // This command changes no host, but hands out certificate requests, so its changes of pki/ must be stored.
  if (sharedState === 'locked') return keeper.changing(() => work(session))
  if (proves) await keeper.prove()
  if (sharedState === 'checked first') keeper.refuseUnstorable()
  if (sharedState === 'checked first' || (sharedState === 'proven first' && kind === 'changes'))
    await keeper.inventory.askIfOutdated()
  return work(session)
}

/**
 * Whether the command may start before the check for a newer state. It must not ask before reading the hosts, which
 * `up` does if another inventory was applied.
 */
function mayBeginAtOnce({ inventory: { standing } }: Keeper, { local, replica }: Parts): boolean {
  const position = local.position()
  if (position.base === undefined || position.busy !== undefined || replica.lacksFiles()) return false
  return standing.outdated === undefined && !replica.hasUnstored()
}

/** A command that stores nothing works without the shared state, so the error waits until one must be stored. */
async function obstacleOf({ emit, signal }: FetchingSession, parts: Parts): Promise<DeployError | undefined> {
  try {
    await fetchNewer(parts, emit)
    return undefined
  } catch (error) {
    if (signal.aborted || !(error instanceof DeployError)) throw error
    return error
  }
}

/**
 * Stores the last changes of a run. Everything that the hosts have received is already stored, so a failure is only a
 * warning if another run has taken the locks since, if the run is a rescue, or if it changes no files.
 */
async function finish(keeper: Keeper, isDone: boolean): Promise<void> {
  try {
    await keeper.finish(isDone)
  } catch (error) {
    const isOvertaken = error instanceof DeployError && ['cluster-locked', 'state-changed'].includes(error.code)
    if (!(error instanceof DeployError) || !(isOvertaken || keeper.isRescue || !keeper.isApplying)) throw error
    const message = `the last changes of this run are not in the shared state: ${error.message}`
    keeper.session.emit({ type: 'warning', message, next: [`to store them: ${suggest`up`}`] })
  }
}

/**
 * Reports an outdated inventory. A command that changes the cluster also offers to update the file, but not with
 * `--yes`, which answers only the command's own questions.
 */
async function reportOutdated(keeper: Keeper, { local }: Parts, run: SharedRun): Promise<void> {
  const { session } = keeper
  const { standing } = keeper.inventory
  const { outdated, written } = standing
  if (outdated === undefined) return
  const { kind, inventory } = commandTraits(run.command)
  if (kind === 'changes' && process.stdin.isTTY && run.options.yes !== true) {
    const update = await (await import('../standing/update.ts')).offerUpdate(session, local, written, outdated)
    if (update.kind === 'edited') throw new Reopen(update.cluster)
    if (update.kind === 'copied')
      throw refusedError({ message: 'the updated inventory must be loaded again', next: 'run the same command again' })
  }
  if (inventory === 'previews') reportDifference(session, local, outdated)
  if (inventory !== 'applies') warnIfOutdated(session.emit, standing)
}

/**
 * Replaces the advice of errors that an outdated inventory has caused. The usual advice would undo newer changes, for
 * example by removing a new member.
 */
function replaceOldAdvice({ outdated, conduct, written }: Standing, error: unknown): void {
  if (outdated === undefined || conduct !== 'own' || outdated.difference === 'unknown') return
  for (const problem of error instanceof DeployErrors ? error.problems : [error])
    if (problem instanceof DeployError && ofOldFile.has(problem.code))
      problem.next.splice(
        0,
        Infinity,
        `${written.file} lacks changes of the applied inventory`,
        ...updateAdvice(outdated, written.file),
      )
}

const ofOldFile = new Set([
  'address-differs',
  'cannot-resume',
  'data-path-changed',
  'member-not-in-inventory',
  'not-a-member',
  'signer-differs',
  'version-differs',
])

async function reportLeftovers(keeper: Keeper, parts: Parts, command: string): Promise<void> {
  const { session, obstacle, isApplying } = keeper
  const { local, replica } = parts
  if (obstacle !== undefined) return warnOfObstacle(session, obstacle)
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

/** Without `--purge`, `down` keeps the state, like the data, so other controllers learn that the cluster has ended. */
async function removeEverywhere({ connections }: Session, { shelves, local }: Parts): Promise<void> {
  await Promise.all(connected(connections).map((host) => shelves.remove(host)))
  await local.forget()
}

/** The host of a removed member keeps nothing of the cluster. */
async function removeFromRemovedHosts({ session, inventory }: Keeper, { shelves, replica }: Parts): Promise<void> {
  const removed = [...replica.held].filter(
    ([host, id]) => id !== undefined && inventory.cluster.nodes.every(({ name }) => name !== host),
  )
  for (const [host] of removed)
    await shelves.remove(host).catch((error: unknown) => {
      if (!(error instanceof DeployError)) throw error
      session.emit({ type: 'warning', host, message: `the encrypted state stays on this host: ${error.message}` })
    })
}
