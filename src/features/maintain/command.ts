import { DeployError, DeployErrors, exitCode, refusedError, warningOf, type ExitCode } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { suggest } from '#base/suggest.ts'
import { renewDue } from '#features/certificates/api.ts'
import { deliver } from '#features/delivery/api.ts'
import { defragmentUnused } from '#features/space/api.ts'
import { currentStatus, type ClusterStatus } from '#features/status/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { hiddenHold } from '#observe/holds.ts'
import type { PkiStore } from '#pki/store.ts'
import { appliedCluster, describeSame } from '#session/applied.ts'
import { liveRun } from '#session/live-run.ts'
import type { LocalCluster } from '#session/load-cluster.ts'
import type { CommonOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { jsonText } from '#ui/json.ts'
import { dueLines, dueWork, withoutUnapplied, type Due } from './due.ts'
import { findingsOf, lastingWarnings, type MaintenanceFacts, type MaintainFinding } from './findings.ts'
import { intervalText, longestRunS } from './interval.ts'
import { newestRecord, nextRecord, writeLastRun, type LastRun } from './last-run.ts'
import { proveAccess, proveSigner } from './prove.ts'

export interface MaintainOptions extends CommonOptions {
  dryRun?: true
  trySigner?: true
  /** The interval of the schedule, in seconds. */
  every?: number
}

/**
 * The result that `maintain --json` prints before its last event. It is omitted if another run has locked the cluster.
 */
export interface MaintainJson {
  v: 1
  type: 'maintain'
  /** The work that was due at the start. */
  due: Due
  findings: MaintainFinding[]
  /** The cluster after that work. */
  status: ClusterStatus
}

/**
 * Does the routine work that is due: renews certificates, delivers them to clients, and defragments. It is meant for a
 * timer, so it follows the inventory that was applied last, not local edits.
 */
export async function maintain(options: MaintainOptions): Promise<ExitCode> {
  if (options.every !== undefined) limitTime(longestRunS(options.every))
  const first = await runWithAppliedInventory(options)
  return first.isOutdated ? (await runWithAppliedInventory(options)).code : first.code
}

/**
 * Ends a run that takes too long, because neither cron nor the timers that etcd-deploy 1.0 has installed do so. A first
 * SIGTERM stops the run cleanly; a second one, a minute later, stops it immediately.
 */
function limitTime(seconds: number): void {
  const stop = (): boolean => process.kill(process.pid, 'SIGTERM')
  setTimeout(() => {
    process.stderr.write(`maintain has not ended within ${intervalText(seconds)}, so it gives way to the next run\n`)
    setTimeout(stop, 60_000).unref()
    stop()
  }, seconds * 1000).unref()
}

/**
 * Runs with the inventory that was applied last. Opening the session may fetch a newer one, which another controller
 * has stored on the hosts. The session may then have the wrong hosts, so `isOutdated` tells the caller to run again.
 */
async function runWithAppliedInventory(options: MaintainOptions): Promise<{ code: ExitCode; isOutdated: boolean }> {
  let local: Cluster
  let isOutdated = false
  // Gives the session the applied inventory, and keeps the one from the local file in `local`.
  const adapt = async ({ cluster, state }: LocalCluster): Promise<Cluster> => {
    local = cluster
    return { ...(await appliedCluster(cluster, await state.openPki())).cluster, isMaintained: true }
  }
  const silentUnlessChanging = (options.dryRun ?? options.json ?? options.verbose) !== true
  const command = options.dryRun === true ? 'maintain --dry-run' : 'maintain'
  const about = { command, silentUnlessChanging, isUnattended: true, adapt } as const
  const code = await withSession(about, options, async (session) => {
    const store = await openBootstrappedStore(session)
    const { cluster, isRecorded } = await appliedCluster(local, store)
    isOutdated = !describeSame(cluster, session.cluster)
    return isOutdated ? exitCode.done : maintainCluster(session, options, { local, store, isRecorded })
  })
  return { code, isOutdated }
}

async function maintainCluster(
  session: Session,
  options: MaintainOptions,
  { local, store, isRecorded }: { local: Cluster; store: PkiStore; isRecorded: boolean },
): Promise<ExitCode> {
  const { cluster, emit } = session
  const [before, concurrentRun] = await Promise.all([currentStatus(session, options, 'maintain'), liveRun(session)])
  // If `pki/` has no record of the applied inventory, `cluster` comes from the local file. Then leave out the parts
  // that may not have been applied yet.
  const clusterToRenew = isRecorded ? cluster : withoutUnapplied(cluster, before)
  const due = dueWork(clusterToRenew, store, before)
  const dueTexts = dueLines(due)
  if (options.dryRun === true) {
    // A dry run tests that a real run would have the access that it needs.
    await proveAccess(session, store, before)
    if (options.trySigner === true) await proveSigner(session, store, before)
    for (const line of dueTexts) emit({ type: 'note', message: `due: ${line}` })
    if (dueTexts.length === 0) emit({ type: 'note', message: 'nothing is due' })
    // `left` is the work that this dry run leaves undone, which must not be reported as a problem.
    return report(session, options, due, { ...before, cluster, local, left: due })
  }

  const recordRun = async (result: LastRun['result']): Promise<void> => {
    const run = { result, everyS: options.every, isByHand: process.stdin.isTTY }
    const failedHosts = await writeLastRun(session, nextRecord(newestRecord(cluster, before.observed), run))
    const unwrittenHosts = failedHosts.filter((host) => hiddenHold(before.observed, host) === undefined)
    if (unwrittenHosts.length > 0)
      emit({ type: 'warning', host: unwrittenHosts.join(', '), message: 'this run could not be recorded' })
  }
  const errors = concurrentRun === undefined ? await doWork(session, options, clusterToRenew, due) : [concurrentRun]
  const [firstError] = errors
  // Another run is changing the cluster, or has just done so. That is a failure only if work is due.
  if (firstError?.code === 'cluster-locked' || firstError?.code === 'state-changed') {
    await recordRun('locked')
    if (dueTexts.length > 0) throw firstError
    emit({ type: 'note', message: 'another run is changing this cluster, and nothing is due' })
    return exitCode.done
  }

  const after = dueTexts.length === 0 ? before : await currentStatus(session, options, 'maintain')
  session.wantsLeaderBack?.(session, after.observed)
  // The run does not fail if certificates wait for a person to sign them or to update `tls.signer`.
  const awaitingSignature = errors.filter(({ code }) => code === 'certificates-requested')
  const [failure, ...furtherFailures] = errors.filter(
    (error) => !awaitingSignature.includes(error) && error.code !== 'signer-outdated',
  )
  const facts = { ...after, cluster, local, isByHand: process.stdin.isTTY }
  const code = report(session, options, due, facts, [...awaitingSignature, ...furtherFailures].flatMap(asFindings))
  await recordRun(failure !== undefined ? 'failed' : code === exitCode.done ? 'done' : 'attention')
  if (failure !== undefined) throw failure
  return code
}

type Failure = DeployError | DeployErrors

/**
 * Renews, delivers and defragments, and returns the failures instead of throwing them. A failed delivery does not hold
 * up the defragmentation, which checks the members itself.
 */
async function doWork(
  originalSession: Session,
  options: MaintainOptions,
  clusterToRenew: Cluster,
  due: Due,
): Promise<Failure[]> {
  // Nobody is there to answer, so behave as with `--yes`. The only such question here is whether a member that still
  // serves its previous certificate may restart.
  const confirm = (_: string, flag: string): Promise<boolean> => Promise.resolve(flag === '--yes')
  const session = { ...originalSession, ask: { ...originalSession.ask, confirm } }
  const failures: Failure[] = []
  const attempt = (work: Promise<unknown>): Promise<unknown> =>
    work.catch((error: unknown) => {
      if (session.signal.aborted || !(error instanceof DeployError || error instanceof DeployErrors)) throw error
      failures.push(error)
    })
  const renewing = { ...session, cluster: clusterToRenew }
  const retryCommand = suggest`maintain`
  // A renewal includes the deliveries.
  if (due.renew.length > 0) await attempt(renewDue(renewing, options))
  else if (due.deliver.length > 0) await attempt(deliver(renewing, options, 'failures', retryCommand))
  if (due.defragment.length > 0) await attempt(defragmentUnused(session, due.defragment))
  return failures
}

function report(
  session: Session,
  options: MaintainOptions,
  due: Due,
  facts: MaintenanceFacts,
  more: MaintainFinding[] = [],
): ExitCode {
  const { status } = facts
  const findings = [...more, ...findingsOf(facts)]
  for (const warning of [...findings, ...lastingWarnings(facts)]) session.emit({ type: 'warning', ...warning })
  const output: MaintainJson = { v: 1, type: 'maintain', due, findings, status }
  if (options.json === true) session.answer(`${jsonText(output)}\n`)
  if (status.exitCode === exitCode.failed) return exitCode.failed
  // Exit code 4 means that something needs a person.
  return findings.length > 0 ? exitCode.differs : exitCode.done
}

function asFindings(failure: Failure): MaintainFinding[] {
  return (failure instanceof DeployErrors ? failure.problems : [failure]).map(warningOf)
}

async function openBootstrappedStore({ cluster, state }: Session): Promise<PkiStore> {
  const store = await state.openPkiToSign()
  // `formed` is the record in `pki/` that the cluster has been bootstrapped.
  if (store?.records.formed !== undefined) return store
  throw refusedError({
    message: `${cluster.pki.dir} knows no running cluster ${cluster.name}, so nothing can be maintained`,
    next: [
      `if the cluster exists, copy its pki/ to this machine: ${manual('docs/ci.md')}`,
      `if not, create it: ${suggest`up`}`,
    ],
  })
}
