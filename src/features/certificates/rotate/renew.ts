import { DeployError, exitCode, usageError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Renewal } from '#desired/renewal.ts'
import type { EtcdStage } from '#desired/state.ts'
import { deliver, refuseUndeliverableIfNeeded } from '#features/delivery/api.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { holdsIn } from '#observe/holds.ts'
import { observeHosts } from '#observe/hosts.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { daysLeft } from '#pki/reissue.ts'
import type { PkiStore } from '#pki/store.ts'
import { isUnfinished } from '#session/live-run.ts'
import { checkThenAlways } from '#session/prove-then.ts'
import type { Session } from '#session/session.ts'
import type { ChangeRun } from '#session/stages/cluster-change.ts'
import { revokeUnusedKeys } from '#session/stages/revoke-unused-keys.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { singleChange } from '#session/stages/scope.ts'
import { keepingLocks } from '#session/with-locks.ts'
import { updateClientFilesOfPause } from '../export-at-pause.ts'
import { previousNotes } from '../previous-note.ts'
import { proveCertificates } from '../verify.ts'
import type { RotateOptions } from './command.ts'
import { inLastThird } from './expiring.ts'

/** Renews the certificates of members and clients now. */
export async function renew(session: Session, options: RotateOptions): Promise<ExitCode> {
  const renewal = renewalOf(session, options)
  const { default: playbook } = await import('../../../../playbooks/rotate-certs.ts')
  await refuseDeliveriesEarly(session, options)
  await renewWith(session, options, playbook.stages, { renewal, locksAtOnce: true }).catch((error: unknown) => {
    if (error instanceof DeployError && isUnfinished(error))
      error.next.push(`to renew only certificates that expire soon: ${nightlyLine(options)}`)
    throw error
  })
  return exitCode.done
}

/**
 * Whether the run renews only certificates that expire soon, as a scheduled job does: `rotate-certs --if-expiring`, or
 * `maintain`, which renews those in the last third of their lifetime.
 */
function isNightlyRun({ ifExpiring, lastThird }: RotateOptions): boolean {
  return ifExpiring !== undefined || lastThird === true
}

/**
 * Runs the stages that install new certificates, verifies them with TLS handshakes, revokes the old ones, and delivers
 * those of clients to their machines. `change.operation` is set if the renewal runs while another operation, such as a
 * CA rotation, is unfinished.
 */
export async function renewWith(
  session: Session,
  options: RotateOptions,
  stages: readonly EtcdStage[],
  change: ChangeRun,
): Promise<void> {
  await keepingLocks(session, async () => {
    const { observed } = await runStages(session, stages, options, {
      ...change,
      scope: singleChange,
      withoutUnreachable: true,
      // The old certificates are revoked below, once the new ones are verified.
      revokesLater: true,
    })
    const store = await session.state.openPkiToSign()
    const verifyAndRevokeOld = async (): Promise<void> => {
      if (store === undefined) return
      // A nightly run that has changed no host has nothing to verify.
      if (!isNightlyRun(options) || session.changed.size > 0) {
        warnOfCa(session, options, store)
        await proveCertificates(session, options, store, change)
      }
      // If the old certificates could not be revoked, the exit code shows that, except in a nightly run.
      if (!(await revokeUnusedKeys(session, observed)) && !isNightlyRun(options)) session.needsAttention?.()
    }
    // The second function runs even if the verification fails, as the members have changed either way.
    await checkThenAlways(session, verifyAndRevokeOld, async () => {
      // Release the hosts' locks, which the rest does not need.
      await session.keptLocks?.end()
      // A paused operation may have written files for the clients, which must get the new certificates too.
      if (store !== undefined && change.operation !== undefined)
        await updateClientFilesOfPause(session, store, observed)
      if (store !== undefined && (!isNightlyRun(options) || session.changed.size > 0))
        for (const message of previousNotes(session.cluster, store)) session.emit({ type: 'note', message })
      // The command to suggest if a delivery fails. Undefined stands for `up`.
      const retryCommand =
        change.operation === undefined && options.lastThird !== true ? undefined : nightlyLine(options)
      await finish(session, options, observed, retryCommand)
    })
  })
}

/** Delivers the clients' certificates. Fails if hosts were unreachable, as those still have their old certificates. */
export async function finish(
  session: Session,
  options: RotateOptions,
  observed: ObservedState,
  retryCommand?: string,
): Promise<void> {
  // A held member gets its certificates before it starts.
  const holds = holdsIn(session.cluster, observed)
  const unreached = [...observed.hosts.keys()].filter(
    (name) => !reached(observed, name) && !holds.has(name) && session.on?.has(name) !== false,
  )
  // The third argument says which failures of the delivery throw. With unreached hosts none does, so that it cannot
  // hide the more important error below.
  if (renewsClients(options)) await deliver(session, options, unreached.length > 0 ? 'nothing' : 'all', retryCommand)
  if (unreached.length === 0) return
  throw new DeployError({
    message: `not rotated, as they could not be reached: ${unreached.join(', ')}`,
    next: 'run the same command again once they answer',
  })
}

/**
 * Checks the client machines before the renewal. Skipped if a member is unhealthy: it may need its new certificate,
 * which a problem on a client machine must not block.
 */
async function refuseDeliveriesEarly(session: Session, options: RotateOptions): Promise<void> {
  if (session.cluster.deliveries === undefined || !renewsClients(options)) return
  if (areAllHealthy(session.cluster, await observeHosts(session))) await refuseUndeliverableIfNeeded(session, options)
}

function warnOfCa({ emit }: Session, { ifExpiring = 30 }: RotateOptions, store: PkiStore): void {
  const ca = store.expiringCa()
  if (daysLeft(ca, new Date()) >= ifExpiring) return
  emit({
    type: 'warning',
    message: `the new certificates expire with their CA, on ${ca.notAfter.toISOString().slice(0, 10)}`,
    next: [`replace the CA: ${suggest`rotate-certs --ca ${store.next !== undefined && '--continue'}`}`],
  })
}

/** Selects the certificates to renew, from the options. `on` has the nodes of `--on`. */
export function renewalOf({ on, cluster }: Session, { only, ifExpiring, lastThird }: RotateOptions): Renewal {
  if (lastThird === true) return inLastThird
  if (on !== undefined && cluster.tls.certificates === 'shared')
    throw usageError("--on cannot be combined with tls.certificates: 'shared': all members have the same certificate")
  return {
    kinds: new Set(only ?? ['server', 'peer', 'client']),
    ...(on === undefined ? {} : { nodes: on }),
    ...(ifExpiring === undefined ? {} : { withinDays: ifExpiring }),
  }
}

function renewsClients({ only }: RotateOptions): boolean {
  return only?.includes('client') !== false
}

/** The command line of the scheduled renewal, for advice. */
export function nightlyLine(options: RotateOptions): string {
  if (options.lastThird === true) return suggest`maintain`
  return suggest`rotate-certs --if-expiring ${options.ifExpiring ?? 30}d`
}
