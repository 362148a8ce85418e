import { exitCode, type ExitCode } from '#base/errors.ts'
import type { Renewal } from '#desired/renewal.ts'
import type { EtcdStage, EtcdStep } from '#desired/state.ts'
import { AnotherRun } from '#engine/locks.ts'
import { observeHosts } from '#observe/hosts.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { isUnfinished, liveRun } from '#session/live-run.ts'
import { besideOperation } from '#session/operation/beside.ts'
import type { CommonOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import { withoutNewNodes } from '#session/without-new-nodes.ts'
import { certificates } from '#steps/certificates.ts'
import { stage } from '#steps/playbook.ts'
import { start } from '#steps/start.ts'
import { requestExpiring } from '../signer/due-requests.ts'
import type { RotateOptions } from './command.ts'
import { dueForRenewal } from './expiring.ts'
import { finish, nightlyLine, renewalOf, renewWith } from './renew.ts'

/** Renews the certificates that expire soon. This is the nightly job, which must not be blocked by other work. */
export async function renewExpiring(session: Session, options: RotateOptions): Promise<ExitCode> {
  const renewal = renewalOf(session, options)
  const { default: playbook } = await import('../../../../playbooks/rotate-certs.ts')
  // For `maintain`, accept members on another release, as the inventory may already name the next one.
  const change = { renewal, ...(options.lastThird && { mixesReleases: true as const }) }
  await renewWith(session, options, leavingStopped(playbook.stages), change).catch((error: unknown) => {
    // Try again only if an unfinished operation or another run has refused the renewal before it changed anything.
    if ((!isUnfinished(error) && !(error instanceof AnotherRun)) || session.changed.size > 0) throw error
    return renewAfterRefusal(session, options, renewal, error)
  })
  // If a person signs the certificates at an external CA, store the requests for those that expire soon.
  const store = session.cluster.pki.signer === undefined ? undefined : await session.state.openPkiToSign()
  if (store?.signing.isByHand === true)
    await requestExpiring(session.cluster, store, await observeHosts(session), renewal)
  return exitCode.done
}

/** The nightly job of `maintain`. */
export function renewDue(session: Session, options: CommonOptions): Promise<ExitCode> {
  return renewExpiring(session, { ...options, lastThird: true })
}

/**
 * Skips the start of members if any is stopped. The nightly job must not start a member that the user has stopped, nor
 * wait for a quorum that needs it.
 */
function leavingStopped(stages: readonly EtcdStage[]): EtcdStage[] {
  const isAnyStopped = (observed: ObservedState): boolean =>
    reachedHosts(observed).some(([, hostState]) => hostState.unit.active === 'inactive')
  const unlessStopped: EtcdStep = {
    ...start,
    next: (desired, observed) => (isAnyStopped(observed) ? [] : start.next(desired, observed)),
  }
  return stages.map(({ name, steps }) =>
    stage(
      name,
      steps.map((step) => (step === start ? unlessStopped : step)),
    ),
  )
}

/**
 * Tries the renewal after the normal run was refused, for example because of an unfinished operation. Throws `refusal`
 * if the state cannot be read, or if a certificate is due and cannot be renewed now.
 */
async function renewAfterRefusal(
  fullSession: Session,
  options: RotateOptions,
  renewal: Renewal,
  refusal: unknown,
): Promise<void> {
  const [all, otherRun, store] = await Promise.all([
    observeHosts(fullSession),
    liveRun(fullSession),
    fullSession.state.openPkiToSign(),
  ])
  const session = withoutNewNodes(fullSession, all)
  const observed = hostsOf(session.cluster, all)
  if (store === undefined || reachedHosts(observed).length === 0) throw refusal
  const isDue = dueForRenewal(session.cluster, store, observed, renewal).length > 0
  // Another run holds the locks. That is a failure only if a certificate is due.
  if (otherRun !== undefined || refusal instanceof AnotherRun) {
    if (isDue) throw otherRun ?? refusal
    return
  }
  // Deliver even if nothing is due, as a client's machine may have missed the last renewal.
  if (!isDue) return finish(session, options, observed, nightlyLine(options))
  const { unfinished, change: besideChange } = await besideOperation(
    fullSession,
    { command: 'rotate-certs --if-expiring' },
    all,
  )
  if (unfinished === undefined) throw refusal
  // Install only the certificates. Members that the operation has stopped, and its files for a rollback, stay as they
  // are.
  await renewWith(session, options, [stage('members have new certificates', [certificates])], {
    ...besideChange,
    renewal,
  })
}
