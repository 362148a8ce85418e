import { combineErrors, DeployError, exitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Emit } from '#engine/events.ts'
import { hostOf } from '#engine/observe.ts'
import { refuse } from '#engine/refuse.ts'
import { runScript } from '#engine/run-script.ts'
import type { Delivery } from '#inventory/model.ts'
import { newestOf } from '#pki/client-files.ts'
import type { PkiStore } from '#pki/store.ts'
import { machineContext } from '#session/machines.ts'
import type { CommonOptions } from '#session/options.ts'
import { contextOf, type Session } from '#session/session.ts'
import { applyWave } from '#session/stages/apply.ts'
import {
  compareDeliveries,
  deliveryWaves,
  notRevoked,
  untilReloadFails,
  type DeliveryChange,
  type DeliveryPlan,
} from './compare.ts'
import { excusedMachines, type DeliveryOptions, type FailsOn } from './options.ts'
import { readDeliveries, withMachines } from './read.ts'

export interface DeliveryResult {
  /** Every machine has all that it needs. */
  isComplete: boolean
  /** The machines that lack something. */
  failed: string[]
}

/** Gives the machines of clients the files that `pki/` has now. `again`: the command that repeats a failed delivery. */
export async function deliverCertificates(
  session: Session,
  options: DeliveryOptions,
  failsOn: FailsOn,
  again = suggest`up`,
): Promise<DeliveryResult> {
  const { emit, changed } = session
  const store = await session.state.openPki()
  // If the CA key of an adopted cluster is lost, new clients get no certificate.
  const [issued, missing] = split(selected(session, store), ({ client }) => !!store && !!newestOf(store, client))
  for (const { client } of missing)
    emit({ type: 'warning', message: `${client} has no certificate in pki/, so none is delivered` })
  if (issued.length === 0) return { isComplete: missing.length === 0, failed: [] }
  const context = machineContext({ ...session, options, command: 'up' })
  const isExcused = ({ host }: { host: string | undefined }): boolean => excusedMachines(options).includes(host ?? '')
  const { unread, failures, notReloaded } = await withMachines(context, issued, async (readings, connections) => {
    const plan = compareDeliveries(readings, store)
    const [failed, skipped] = [[...plan.refused], new Set<string>()]
    const guarded = untilReloadFails()
    // A reload that is expected to fail comes last, so that it holds up no other machine.
    const [last, first] = split(plan.changes, isExcused)
    for (const [index, planned] of [...deliveryWaves(first), ...deliveryWaves(last)].entries()) {
      const wave = planned.map(guarded)
      for (const [at, { host, delivery }] of wave.entries()) {
        changed.add(host)
        if (delivery.reloadWith !== planned[at]?.delivery.reloadWith) skipped.add(host)
      }
      failed.push(...(await applyWave(session, wave, index + 1, { connections, fence: undefined })))
    }
    failed.push(...(await recordCommands({ ...contextOf(session), connections }, plan.unrecorded)))
    return { unread: plan.unread, failures: failed, notReloaded: skipped }
  })
  // A refused host key counts as a failure, not as an unreachable machine.
  const isFatal = (error: DeployError): boolean =>
    failsOn === 'failures' ? failures.includes(error) || error.exitCode === exitCode.refused : failsOn === 'all'
  const [fatal, warnings] = split([...failures, ...unread], (error) => isFatal(error) && !isExcused(error))
  warn(emit, warnings)
  const failed = [...new Set([...warnings.flatMap(({ host }) => host ?? []), ...notReloaded])]
  if (fatal.length === 0) return { isComplete: warnings.length + missing.length === 0, failed }
  // The same `rotate-certs` would replace all certificates a second time.
  for (const { next } of fatal) next.push(`the members are not affected; to deliver again: ${again}`)
  throw combineErrors(fatal, `${fatal.length} deliveries of client certificates failed`)
}

/**
 * Refuses a command before it changes the members, if a machine would refuse its files afterwards: for its host key,
 * for a missing secret, or for files of another CA. A machine that does not answer now may answer then.
 */
export async function refuseUndeliverable(session: Session, options: DeliveryOptions): Promise<void> {
  const store = await session.state.openPki()
  const needed = selected(session, store).filter(({ machine }) => !excusedMachines(options).includes(machine.name))
  const readings = await readDeliveries(machineContext({ ...session, options, command: 'up' }), needed)
  const { unread, refused } = compareDeliveries(readings, store)
  const errors = [...refused, ...unread].filter((error) => error.exitCode !== exitCode.failed)
  refuse(
    session,
    errors.map((error) => ({ error })),
  )
}

/** Warns once that the command was not run. Returns an error for each machine that lacks its program. */
async function recordCommands(
  { connections, signal, emit }: Pick<Session, 'connections' | 'signal' | 'emit'>,
  unrecorded: DeliveryPlan['unrecorded'],
): Promise<DeployError[]> {
  const options = { what: 'record reloadWith', signal, timeoutMs: 10_000 }
  const errors = unrecorded.map(async ({ delivery: { client, machine, directory }, script }) => {
    const host = machine.name
    // After a lost connection, the next run tries again.
    const result = await runScript(hostOf(connections, host), script, options).catch(() => undefined)
    if (result === undefined) return []
    if (result.code !== 0) {
      const next = `fix this error on the machine, or correct tls.clients.${client}.deliver.reloadWith`
      return [
        new DeployError({
          host,
          message: `reloadWith of ${client} cannot be checked`,
          answered: result.stderr.trim(),
          next,
        }),
      ]
    }
    emit({
      type: 'warning',
      host,
      message: `reloadWith of ${client} was not tried: an earlier etcd-deploy has not recorded which command it ran`,
      next: [`if you have changed it since, delete ${directory}/.${client}.reloaded, and run the same command again`],
    })
    return []
  })
  return (await Promise.all(errors)).flat()
}

/** Returns the changes that `deliverCertificates` would apply after the `reissued` clients got new certificates. */
export async function planDeliveries(
  session: Session,
  options: CommonOptions,
  reissued: readonly string[],
): Promise<DeliveryChange[][]> {
  const store = await session.state.openPki()
  const context = machineContext({ ...session, options, command: 'plan' })
  const readings = await readDeliveries(context, selected(session, store))
  const { changes, unread, refused } = compareDeliveries(readings, store, reissued)
  warn(session.emit, [...refused, ...unread])
  return deliveryWaves(changes)
}

function selected({ cluster, on }: Session, store: PkiStore | undefined): Delivery[] {
  return notRevoked(cluster.deliveries ?? [], store).filter(({ machine }) => on?.has(machine.name) !== false)
}

function warn(emit: Emit, errors: readonly DeployError[]): void {
  for (const { host, message, answered, next } of errors)
    emit({ type: 'warning', host, message: answered === undefined ? message : `${message} (${answered})`, next })
}

function split<T>(all: readonly T[], isFirst: (one: T) => boolean): [T[], T[]] {
  return [all.filter(isFirst), all.filter((one) => !isFirst(one))]
}
