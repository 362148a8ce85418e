import { DeployError, DeployErrors, exitCode, refusedError, warningOf, type ExitCode } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { suggest } from '#base/suggest.ts'
import { renewDue } from '#features/certificates/api.ts'
import { deliver } from '#features/delivery/api.ts'
import { defragmentUnused } from '#features/space/api.ts'
import { currentStatus, type ClusterStatus } from '#features/status/api.ts'
import type { Cluster } from '#inventory/model.ts'
import type { PkiStore } from '#pki/store.ts'
import { appliedCluster, describeSame } from '#session/applied.ts'
import { liveRun } from '#session/live-run.ts'
import type { LocalCluster } from '#session/load-cluster.ts'
import type { CommonOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { jsonText } from '#ui/json.ts'
import { dueLines, dueWork, withoutUnapplied, type Due } from './due.ts'
import { findingsOf, lastingWarnings, type Facts, type MaintainFinding } from './findings.ts'
import { intervalText, longestRunS } from './interval.ts'
import { newestRecord, nextRecord, writeRecord, type LastRun } from './last-run.ts'
import { proveAccess, proveSigner } from './prove.ts'

export interface MaintainOptions extends CommonOptions {
  dryRun?: true
  trySigner?: true
  /** The interval of the schedule, in seconds. */
  every?: number
}

/** The line of `maintain --json` before `run-end`. A run that gives way to another one has none. */
export interface MaintainJson {
  v: 1
  type: 'maintain'
  /** The work that was due at the start. */
  due: Due
  findings: MaintainFinding[]
  /** The cluster after that work. */
  status: ClusterStatus
}

export async function maintain(options: MaintainOptions): Promise<ExitCode> {
  if (options.every !== undefined) limitTime(longestRunS(options.every))
  const first = await withApplied(options)
  return first.isOutdated ? (await withApplied(options)).code : first.code
}

/**
 * Limits the duration of the run, as cron and the timers of etcd-deploy 1.0 do not. The first signal stops the run
 * cleanly, and the second one immediately.
 */
function limitTime(seconds: number): void {
  const stop = (): boolean => process.kill(process.pid, 'SIGTERM')
  setTimeout(() => {
    process.stderr.write(`maintain has not ended within ${intervalText(seconds)}, so it gives way to the next run\n`)
    setTimeout(stop, 60_000).unref()
    stop()
  }, seconds * 1000).unref()
}

/** `isOutdated`: the hosts had a newer shared state with another inventory, so the session may have the wrong hosts. */
async function withApplied(options: MaintainOptions): Promise<{ code: ExitCode; isOutdated: boolean }> {
  let local: Cluster
  let isOutdated = false
  const adapt = async ({ cluster, state }: LocalCluster): Promise<Cluster> => {
    local = cluster
    return { ...(await appliedCluster(cluster, await state.openPki())).cluster, isMaintained: true }
  }
  const silentUnlessChanging = (options.dryRun ?? options.json ?? options.verbose) !== true
  const command = options.dryRun === true ? 'maintain --dry-run' : 'maintain'
  const about = { command, silentUnlessChanging, isUnattended: true, adapt } as const
  const code = await withSession(about, options, async (session) => {
    const store = await formedStore(session)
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
  const [before, another] = await Promise.all([currentStatus(session, options, 'maintain'), liveRun(session)])
  const renewed = isRecorded ? cluster : withoutUnapplied(cluster, before)
  const due = dueWork(renewed, store, before)
  const lines = dueLines(due)
  if (options.dryRun === true) {
    await proveAccess(session, store, before)
    if (options.trySigner === true) await proveSigner(session, store, before)
    for (const line of lines) emit({ type: 'note', message: `due: ${line}` })
    if (lines.length === 0) emit({ type: 'note', message: 'nothing is due' })
    return report(session, options, due, { ...before, cluster, local, left: due })
  }

  const record = async (result: LastRun['result']): Promise<void> => {
    const run = { result, everyS: options.every, isByHand: process.stdin.isTTY }
    const failed = await writeRecord(session, nextRecord(newestRecord(cluster, before.observed), run))
    if (failed.length > 0) emit({ type: 'warning', host: failed.join(', '), message: 'this run could not be recorded' })
  }
  const errors = another === undefined ? await doWork(session, options, renewed, due) : [another]
  const [locked] = errors
  if (locked?.code === 'cluster-locked' || locked?.code === 'state-changed') {
    await record('locked')
    if (lines.length > 0) throw locked
    emit({ type: 'note', message: 'another run is changing this cluster, and nothing is due' })
    return exitCode.done
  }

  const after = lines.length === 0 ? before : await currentStatus(session, options, 'maintain')
  // The run does not fail if certificates wait for a person to sign them or to update `tls.signer`.
  const requests = errors.filter(({ code }) => code === 'certificates-requested')
  const [failure, ...further] = errors.filter((error) => !requests.includes(error) && error.code !== 'signer-outdated')
  const facts = { ...after, cluster, local, isByHand: process.stdin.isTTY }
  const code = report(session, options, due, facts, [...requests, ...further].flatMap(asFindings))
  await record(failure !== undefined ? 'failed' : code === exitCode.done ? 'done' : 'attention')
  if (failure !== undefined) throw failure
  return code
}

type Failure = DeployError | DeployErrors

/** A failed delivery does not hold up the defragmentation, which checks the members itself. */
async function doWork(given: Session, options: MaintainOptions, renewed: Cluster, due: Due): Promise<Failure[]> {
  // The only question for `--yes` is whether a member that serves its previous certificate may restart.
  const confirm = (_: string, flag: string): Promise<boolean> => Promise.resolve(flag === '--yes')
  const session = { ...given, ask: { ...given.ask, confirm } }
  const failures: Failure[] = []
  const attempt = (work: Promise<unknown>): Promise<unknown> =>
    work.catch((error: unknown) => {
      if (session.signal.aborted || !(error instanceof DeployError || error instanceof DeployErrors)) throw error
      failures.push(error)
    })
  const renewing = { ...session, cluster: renewed }
  const again = suggest`maintain`
  if (due.renew.length > 0) await attempt(renewDue(renewing, options))
  else if (due.deliver.length > 0) await attempt(deliver(renewing, options, 'failures', again))
  if (due.defragment.length > 0) await attempt(defragmentUnused(session, due.defragment))
  return failures
}

function report(
  session: Session,
  options: MaintainOptions,
  due: Due,
  facts: Facts,
  more: MaintainFinding[] = [],
): ExitCode {
  const { status } = facts
  const findings = [...more, ...findingsOf(facts)]
  for (const warning of [...findings, ...lastingWarnings(facts)]) session.emit({ type: 'warning', ...warning })
  const output: MaintainJson = { v: 1, type: 'maintain', due, findings, status }
  if (options.json === true) session.answer(`${jsonText(output)}\n`)
  if (status.exitCode === exitCode.failed) return exitCode.failed
  return findings.length > 0 ? exitCode.differs : exitCode.done
}

function asFindings(failure: Failure): MaintainFinding[] {
  return (failure instanceof DeployErrors ? failure.problems : [failure]).map(warningOf)
}

async function formedStore({ cluster, state }: Session): Promise<PkiStore> {
  const store = await state.openPkiToSign()
  if (store?.records.formed !== undefined) return store
  throw refusedError({
    message: `${cluster.pki.dir} knows no running cluster ${cluster.name}, so nothing can be maintained`,
    next: [
      `if the cluster exists, copy its pki/ to this machine: ${manual('docs/ci.md')}`,
      `if not, create it: ${suggest`up`}`,
    ],
  })
}
