import { DeployError, exitCode, usageError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Renewal } from '#desired/renewal.ts'
import type { EtcdStage } from '#desired/state.ts'
import { deliver, refuseUndeliverable } from '#features/delivery/api.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { observeHosts } from '#observe/hosts.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { daysLeft } from '#pki/reissue.ts'
import type { PkiStore } from '#pki/store.ts'
import { isUnfinished } from '#session/live-run.ts'
import { proveThen } from '#session/prove-then.ts'
import type { Session } from '#session/session.ts'
import type { ChangeRun } from '#session/stages/cluster-change.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { ownChange } from '#session/stages/scope.ts'
import { renewHandedOut } from '../export-at-pause.ts'
import { proveCertificates } from '../verify.ts'
import type { RotateOptions } from './command.ts'
import { inLastThird } from './expiring.ts'

/** Renews the certificates of members and clients now. */
export async function renew(session: Session, options: RotateOptions): Promise<ExitCode> {
  const renewal = renewalOf(session, options)
  const { default: playbook } = await import('../../../../playbooks/rotate-certs.ts')
  await refuseDeliveriesEarly(session, options)
  await renewWith(session, options, playbook.stages, { renewal, isCertain: true }).catch((error: unknown) => {
    if (error instanceof DeployError && isUnfinished(error))
      error.next.push(`to renew only certificates that expire soon: ${nightlyLine(options)}`)
    throw error
  })
  return exitCode.done
}

function isNightlyRun({ ifExpiring, lastThird }: RotateOptions): boolean {
  return ifExpiring !== undefined || lastThird === true
}

export async function renewWith(
  session: Session,
  options: RotateOptions,
  stages: readonly EtcdStage[],
  change: ChangeRun,
): Promise<void> {
  const { observed } = await runStages(session, stages, options, {
    ...change,
    scope: ownChange,
    withoutUnreachable: true,
  })
  const store = await session.state.openPkiToSign()
  const prove = async (): Promise<void> => {
    // A cron job that changed nothing has nothing to verify.
    if (store === undefined || (isNightlyRun(options) && session.changed.size === 0)) return
    warnOfCa(session, options, store)
    await proveCertificates(session, options, store, change)
  }
  await proveThen(session, prove, async () => {
    if (store !== undefined && change.operation !== undefined) await renewHandedOut(session, store, observed)
    const again = change.operation === undefined && options.lastThird !== true ? undefined : nightlyLine(options)
    await finish(session, options, observed, again)
  })
}

/** Delivers the clients' certificates. Fails if hosts were unreachable, as those still have their old certificates. */
export async function finish(
  session: Session,
  options: RotateOptions,
  observed: ObservedState,
  again?: string,
): Promise<void> {
  const absent = [...observed.hosts.keys()].filter(
    (name) => !reached(observed, name) && session.on?.has(name) !== false,
  )
  // The error about members that were not rotated is the more important one.
  if (renewsClients(options)) await deliver(session, options, absent.length > 0 ? 'nothing' : 'all', again)
  if (absent.length === 0) return
  throw new DeployError({
    message: `not rotated, as they could not be reached: ${absent.join(', ')}`,
    next: 'run the same command again once they answer',
  })
}

/**
 * Checks the client machines before the renewal. Skipped if a member is unhealthy: it may need its new certificate,
 * which a problem on a client machine must not block.
 */
async function refuseDeliveriesEarly(session: Session, options: RotateOptions): Promise<void> {
  if (session.cluster.deliveries === undefined || !renewsClients(options)) return
  if (areAllHealthy(session.cluster, await observeHosts(session))) await refuseUndeliverable(session, options)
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

export function renewalOf({ on, cluster }: Session, { only, ifExpiring, lastThird }: RotateOptions): Renewal {
  if (lastThird === true) return inLastThird
  if (on !== undefined && only?.includes('client') === true)
    throw usageError('--only client cannot be combined with --on: the client certificate is the same on all hosts')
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

export function nightlyLine(options: RotateOptions): string {
  if (options.lastThird === true) return suggest`maintain`
  return suggest`rotate-certs --if-expiring ${options.ifExpiring ?? 30}d`
}
