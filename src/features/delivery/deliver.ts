import { combineErrors, DeployError, exitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Emit } from '#engine/events.ts'
import { hostOf } from '#engine/observe.ts'
import { refuse } from '#engine/refuse.ts'
import { runScript } from '#engine/run-script.ts'
import type { Delivery } from '#inventory/model.ts'
import { holdsIn } from '#observe/holds.ts'
import { observeHosts } from '#observe/hosts.ts'
import { newestClientLeaf } from '#pki/client-files.ts'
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

/**
 * Copies the current client certificates from the local directory `pki/` to the clients' machines, and runs each
 * client's reload command (`reloadWith`) there. `failsOn` selects the problems that fail the command, and the others
 * become warnings. `again` is the command that repeats a failed delivery.
 */
export async function deliverCertificates(
  session: Session,
  options: DeliveryOptions,
  failsOn: FailsOn,
  again = suggest`up`,
): Promise<DeliveryResult> {
  const { emit, changed } = session
  const store = await session.state.openPki()
  // If the CA key of an adopted cluster is lost, new clients get no certificate.
  const [issued, withoutCertificate] = split(
    selected(session, store),
    ({ client }) => !!store && !!newestClientLeaf(store, client),
  )
  for (const { client } of withoutCertificate)
    emit({ type: 'warning', message: `${client} has no certificate in pki/, so none is delivered` })
  if (issued.length === 0) return { isComplete: withoutCertificate.length === 0, failed: [] }
  const context = machineContext({ ...session, options, command: 'up' })
  /** Whether `--allow-undelivered` names the machine. */
  const isExcused = ({ host }: { host: string | undefined }): boolean =>
    excusedMachines(session.cluster, options).includes(host ?? '')
  const {
    unread: allUnread,
    failures,
    notReloaded,
  } = await withMachines(context, issued, async (readings, connections) => {
    const plan = compareDeliveries(readings, store)
    const errors = [...plan.refused]
    const skippedReloads = new Set<string>()
    const withoutReloadAfterFailure = untilReloadFails()
    // Machines in `--allow-undelivered` are expected to fail, so they come last and hold up no other machine.
    const [excused, required] = split(plan.changes, isExcused)
    // A wave is a group of changes that are applied at the same time.
    for (const [index, planned] of [...deliveryWaves(required), ...deliveryWaves(excused)].entries()) {
      const wave = planned.map(withoutReloadAfterFailure)
      for (const [position, { host, delivery }] of wave.entries()) {
        changed.add(host)
        // The change has lost its reload, because that command has failed on another machine.
        if (delivery.reloadWith !== planned[position]?.delivery.reloadWith) skippedReloads.add(host)
      }
      // A `fence` proves to a host that this run holds its lock. The script of a delivery takes a lock of its own.
      errors.push(...(await applyWave(session, wave, index + 1, { connections, fence: undefined })))
    }
    errors.push(...(await recordCommands({ ...contextOf(session), connections }, plan.unrecorded)))
    return { unread: plan.unread, failures: errors, notReloaded: skippedReloads }
  })
  const unread = await withoutHeldHosts(session, allUnread)
  // If `failsOn` is 'failures', a machine that could not be read is only a warning, unless its host key was refused.
  const isFatal = (error: DeployError): boolean =>
    failsOn === 'failures' ? failures.includes(error) || error.exitCode === exitCode.refused : failsOn === 'all'
  const [fatal, warnings] = split([...failures, ...unread], (error) => isFatal(error) && !isExcused(error))
  warn(emit, warnings)
  const failed = [...new Set([...warnings.flatMap(({ host }) => host ?? []), ...notReloaded])]
  if (fatal.length === 0) return { isComplete: warnings.length + withoutCertificate.length === 0, failed }
  // Name the command for a retry, as repeating `rotate-certs` would replace all certificates a second time.
  for (const { next } of fatal) next.push(`the members are not affected; to deliver again: ${again}`)
  throw combineErrors(fatal, `${fatal.length} deliveries of client certificates failed`)
}

/** The host of a held member may be switched off. Its clients get their files when the hold ends. */
async function withoutHeldHosts(session: Session, unread: readonly DeployError[]): Promise<readonly DeployError[]> {
  if (!unread.some(({ host }) => session.cluster.nodes.some(({ name }) => name === host))) return unread
  const holds = holdsIn(session.cluster, await observeHosts(session))
  return unread.filter(({ host = '' }) => !holds.has(host))
}

/**
 * Refuses a command before it changes the members, if the delivery afterwards would be refused because of a host key, a
 * missing secret, or files of another CA. An unreachable machine is accepted, as it may answer by then.
 */
export async function refuseUndeliverable(session: Session, options: DeliveryOptions): Promise<void> {
  const store = await session.state.openPki()
  const needed = selected(session, store).filter(
    ({ machine }) => !excusedMachines(session.cluster, options).includes(machine.name),
  )
  const readings = await readDeliveries(machineContext({ ...session, options, command: 'up' }), needed)
  const { unread, refused } = compareDeliveries(readings, store)
  // Leave out unreachable machines, whose errors have the general exit code `failed`.
  const errors = [...refused, ...unread].filter((error) => error.exitCode !== exitCode.failed)
  refuse(
    session,
    errors.map((error) => ({ error })),
  )
}

/**
 * A marker file on each machine records which reload command has run, but an earlier etcd-deploy did not write the
 * command into it. This adds the command without running it, and warns of that. Returns an error for each machine that
 * lacks the command's program.
 */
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

/** The deliveries of this run: those of clients that are not revoked, on the machines that `--on` selects. */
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
