import { DeployError, exitCode, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Emit } from '#engine/events.ts'
import { refuse } from '#engine/refuse.ts'
import { nearlyFull } from '#etcd/quota.ts'
import { saveJournal } from '#features/journal/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { retentionAdvice, observeCompactor, type Compactor } from '#observe/data/compactor.ts'
import { isStopped, wouldRaiseAlarm } from '#observe/data/stored-database.ts'
import { withoutHeld } from '#observe/holds.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { confirmQuorumImpact, notConfirmed } from '#session/confirm.ts'
import { besideOperation } from '#session/operation/beside.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import type { ChangeRun } from '#session/stages/cluster-change.ts'
import { presentFiles } from '#session/stages/scope.ts'
import { warnOfDependents } from '#session/warn-of-dependents.ts'
import { withoutNewNodes } from '#session/without-new-nodes.ts'
import { catchUpName } from '#steps/catch-up.ts'
import { bytesText } from '#ui/units.ts'
import { checkDefrag, checkHasQuorum, checkNotCorrupt, leftOutProblems } from './checks.ts'
import {
  defragPays,
  healthyDatabases,
  isFull,
  isOutOfSpace,
  isTight,
  whyNotSmaller,
  type MemberDatabase,
} from './databases.ts'
import { defragStopsUnits, stillFragmented } from './defrag-plan.ts'
import { raiseQuota, raiseQuotaOfStopped } from './raise-quota.ts'
import { checkRoomForDefrag } from './room.ts'
import { onRunning, onStopped, type Reclaiming } from './run.ts'
import { observeSettled } from './settle.ts'
import { awaitStarting, compact, defragment, defragsIn, disarm, shrinkStopped, type Finished } from './steps.ts'

/**
 * `space --reclaim`: compacts, defragments and clears the alarm NOSPACE. An interrupted run needs no record to resume,
 * as the state of the members shows the remaining work.
 */
export function reclaim(options: ChangeOptions): Promise<ExitCode> {
  return withSession({ command: 'space --reclaim' }, options, async (fullSession) => {
    const before = await observeSettled(fullSession)
    // The changes that are done, so that the steps do not repeat them.
    const finished: Finished[number][] = []
    const emit: Emit = (event) => {
      if (event.type === 'change-end' && event.outcome === 'done') finished.push(event)
      fullSession.emit(event)
    }
    const session = { ...withoutNewNodes(fullSession, before), emit }
    const { cluster } = session
    const run = { session, options, before, change: await prepareChange(session, before) }
    refuse(session, [...checkNotCorrupt(before), ...checkHasQuorum(cluster, before)])
    const compactor = await observeCompactor(session, before)
    // A full cluster is always compacted. kube-apiserver cannot do it, as it must write a key first, and etcd would
    // wait until its retention has passed.
    const compacts = isOutOfSpace(before) || !keepsHistory(cluster, compactor)
    await checkBeforeCompaction(run, compacts)
    if (!compacts)
      emit({ type: 'note', message: `${compactor} compacts the history by itself, so this command keeps it` })
    // The revision up to which the history is deleted, or undefined if it is kept.
    const revision = compacts ? await askToCompact(run) : undefined
    // The hosts first save the journal, their log of the writes between backups, while the history still has these.
    if (revision !== undefined) await saveJournal(session)
    // Each key names a stage of the run, and its value lists the steps of that stage.
    let observed = await onRunning(run, {
      'old revisions are deleted': revision === undefined ? [] : [awaitStarting, compact(revision, finished)],
      'members are defragmented': [awaitStarting, defragment(cluster, finished)],
    })
    // The engine lists every defragmented member as restarted, for the summary. Keep only those that were really
    // stopped.
    for (const name of session.restarted)
      if (!defragsIn(finished).some((each) => each.name === name && each.way === 'stopped'))
        session.restarted.delete(name)
    // Fail if a full member is still fragmented, as a larger quota is the wrong fix for that. Members below their quota
    // must not delay clearing the alarm.
    failIfFragmented(healthyDatabases(observed).filter(isFull), finished)
    if (isOutOfSpace(observed)) observed = await clearAlarm(run, observed)
    // A stopped member has missed the compaction, and its large database could raise the alarm at its next start.
    const stoppedAndLarge = startableMembers(run).filter((name) => wouldRaiseAlarm(cluster, name, observed))
    observed =
      (await onStopped(run, stoppedAndLarge, { 'stopped members are defragmented': [shrinkStopped(finished)] })) ??
      observed
    failIfFragmented(healthyDatabases(observed), finished)
    report(session, { before, observed, compactor, finished })
    return exitCode.done
  })
}

/**
 * Whether the command must leave the history alone, because kube-apiserver or the user has chosen how much of it to
 * keep. `compactor` is what compacts this cluster regularly. If that is etcd with the default retention, nobody has
 * chosen, so the command asks and compacts.
 */
function keepsHistory({ nodes }: Cluster, compactor: Compactor): boolean {
  const isChosen = nodes.some(({ settings }) => settings['auto-compaction-retention'] !== undefined)
  return compactor === 'kube-apiserver' || (compactor === 'etcd' && isChosen)
}

/**
 * Checks that the members can be defragmented, and asks if that affects the quorum. This comes before the compaction,
 * which cannot be undone. Only the compaction shows which members gain enough, so all that might are checked.
 */
async function checkBeforeCompaction({ session, options, before }: Reclaiming, compacts: boolean): Promise<void> {
  // Assume the largest possible gain of a compaction: that nothing stays in use.
  const inUseBytes = compacts ? 0 : undefined
  const names = healthyDatabases(before)
    .filter((database) => defragPays({ ...database, inUseBytes: inUseBytes ?? database.inUseBytes }))
    .map(({ name }) => name)
  refuse(
    session,
    compacts
      ? await checkRoomForDefrag(session, before)
      : names.flatMap((name) => checkDefrag(session.cluster, name, before)),
  )
  warnOfDependents(
    session,
    names.filter((name) => defragStopsUnits(before).includes(name)),
    before,
  )
  await confirmQuorumImpact(session, options, { names, why: 'to defragment it' }, before)
}

/**
 * Lets the command run beside an unfinished operation. Some operations are paused for a long time, or cannot be
 * finished while an alarm is active.
 */
async function prepareChange(session: Session, observed: ObservedState): Promise<ChangeRun> {
  const { change: beside } = await besideOperation(session, { command: 'space --reclaim' }, observed)
  // `presentFiles`: members restart with the files that they have, not with new ones from the inventory. `locksAtOnce`:
  // lock the hosts at once, as there is work to do. `withoutUnreachable`: an unreachable host causes only a warning.
  return { ...beside, scope: presentFiles, locksAtOnce: true, withoutUnreachable: true }
}

/**
 * Lists the stopped members that may be started briefly. Returns none if an unfinished operation may have stopped them.
 */
function startableMembers({ session, before, change }: Reclaiming): string[] {
  if ([change.operation ?? []].flat().some((name) => name === 'upgrade' || name === 'exec --rolling')) return []
  return reachedHosts(withoutHeld(session.cluster, before)).flatMap(([name, hostState]) =>
    isStopped(hostState) ? [name] : [],
  )
}

/** Asks the user to confirm the compaction. Returns the revision to compact to, which is the newest one. */
async function askToCompact(run: Reclaiming): Promise<bigint> {
  const { emit, ask } = run.session
  const observed = run.before
  const stopped = startableMembers(run).join(', ')
  const startWarning = `if the stopped member on ${stopped} would raise the alarm NOSPACE later, it runs for a moment, without clients, to be compacted too`
  if (stopped !== '') emit({ type: 'warning', message: startWarning })
  const also = stopped === '' ? '' : `, and start ${stopped} for a moment if needed`
  const revisions = reachedHosts(observed).flatMap(([, { etcd }]) => etcd?.status?.revision ?? [])
  const revision = revisions.reduce((highest, each) => (each > highest ? each : highest), 1n)
  const message = `the compaction deletes old values of keys before revision ${revision}; slow watchers must then read everything again`
  emit({ type: 'warning', message })
  if (
    !(await ask.confirm(`Delete the old values of all keys${also}? Slow watchers must read everything again.`, '--yes'))
  )
    throw notConfirmed()
  return revision
}

function failIfFragmented(databases: readonly MemberDatabase[], finished: Finished): void {
  const names = stillFragmented(databases, defragsIn(finished)).map(({ name }) => name)
  if (names.length === 0) return
  throw new DeployError({
    host: names.join(', '),
    message: 'the database has much free space again: a member that misses many writes gets the file of the leader',
    tried: 'defragment the member',
    next: 'run the same command again while the clients write less',
  })
}

async function clearAlarm(run: Reclaiming, observed: ObservedState): Promise<ObservedState> {
  // A database is "tight" if a few writes could raise the alarm again, and "full" if it is practically at its quota.
  const editedCluster = await withLargerQuota(run.session, healthyDatabases(observed).filter(isTight))
  const currentRun = editedCluster === undefined ? run : { ...run, session: { ...run.session, cluster: editedCluster } }
  if (editedCluster !== undefined) {
    // By default, a restart keeps the settings on the hosts. These steps need the inventory's, and take only the quota
    // from them.
    const raising: Reclaiming = {
      ...currentRun,
      change: { ...currentRun.change, scope: { ...presentFiles, settings: 'all' } },
    }
    await onRunning(raising, { 'members have the larger quota': [awaitStarting, raiseQuota] })
    const stopped = reachedHosts(observed).flatMap(([name, hostState]) => (isStopped(hostState) ? [name] : []))
    await onStopped(raising, stopped, { 'stopped members have the larger quota': [raiseQuotaOfStopped] })
  }
  const after = await onRunning(currentRun, { 'the alarm is cleared': [disarm] })
  if (!isOutOfSpace(after)) return after
  throw new DeployError({
    message: 'the alarm NOSPACE is still active, or clients have filled the quota again',
    tried: 'clear the alarm',
    next: [`find the keys that take the space: ${suggest`space --keys`}`, 'then run the same command again'],
  })
}

/**
 * Offers a larger quota, and returns the edited cluster, or undefined if the quota stays. The user may decline as long
 * as no database is full.
 */
async function withLargerQuota(
  session: Session,
  tight: readonly MemberDatabase[],
): Promise<Session['cluster'] | undefined> {
  if (tight.length === 0) return undefined
  try {
    const edited = await (await import('./larger-quota.ts')).offerLargerQuota(session, tight)
    return { ...edited, nodes: edited.nodes.filter(({ name }) => session.connections.has(name)) }
  } catch (error) {
    if (tight.some(isFull) || !(error instanceof DeployError) || error.exitCode !== exitCode.refused) throw error
    return undefined
  }
}

function report(
  session: Session,
  {
    before,
    observed,
    compactor,
    finished,
  }: { before: ObservedState; observed: ObservedState; compactor: Compactor; finished: Finished },
): void {
  const { cluster, emit } = session
  const databases = healthyDatabases(observed).toSorted((a, b) => a.name.localeCompare(b.name))
  for (const database of databases) {
    const { name, sizeBytes } = database
    const was = healthyDatabases(before).find((each) => each.name === name)?.sizeBytes ?? sizeBytes
    const result = was > sizeBytes ? `was ${bytesText(was)}` : whyNotSmaller(database)
    emit({ type: 'note', message: `${name}: the database has ${bytesText(sizeBytes)} (${result})` })
  }
  const shrunkWhileStopped = finished.flatMap(({ host, what }) => (what === catchUpName ? [{ name: host }] : []))
  for (const { name } of shrunkWhileStopped) {
    const size = bytesText(reached(observed, name)?.storedBytes ?? 0)
    emit({ type: 'note', message: `${name}: the database has ${size}, and the member stays stopped` })
  }
  if (isOutOfSpace(before)) emit({ type: 'note', message: 'the cluster accepts writes again' })
  refuse(session, leftOutProblems(cluster, [...databases, ...shrunkWhileStopped], { wasFull: isOutOfSpace(before) }))
  const isNearlyFull = databases.some(({ sizeBytes, quotaBytes }) => sizeBytes >= nearlyFull * quotaBytes)
  if (isNearlyFull || databases.some(isTight))
    emit({
      type: 'warning',
      message: isNearlyFull
        ? 'the data still takes more than 80 % of the quota'
        : 'so little of the quota is left that a few writes beside large values can fill it',
      next: [`set a larger quota-backend-bytes in the inventory, or find keys to delete: ${suggest`space --keys`}`],
    })
  if (compactor === 'none') emit({ type: 'warning', message: 'the history will grow again', next: [retentionAdvice()] })
}
