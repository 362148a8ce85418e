import { refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { RunOutcome } from '#engine/run-context.ts'
import { deliver } from '#features/delivery/api.ts'
import { observeHosts } from '#observe/hosts.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import type { NextCa } from '#pki/next-ca.ts'
import type { PkiStore } from '#pki/store.ts'
import { commandsToEnd } from '#preflight/unfinished.ts'
import { mayDisruptClients, watchClients } from '#session/clients/before.ts'
import type { Disruption } from '#session/clients/disruption.ts'
import { beginPause, type ClientPause } from '#session/clients/pause.ts'
import { confirmRestarts } from '#session/confirm.ts'
import { unreachableNames } from '#session/connect.ts'
import type { RunAbout } from '#session/operation/run.ts'
import { checkThenAlways } from '#session/prove-then.ts'
import type { Session } from '#session/session.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { clientBundlePath, exportForClients, updateClientFilesOfPause } from '../export-at-pause.ts'
import type { PauseDeliveries } from '../pause-deliveries.ts'
import { warnOfFormerSigner } from '../signer/rotation.ts'
import { proveCertificates } from '../verify.ts'
import { caTargetOf } from './ca-stages.ts'
import { rotating } from './change.ts'
import type { RotateOptions } from './command.ts'
import { rotationName } from './operation-name.ts'
import { deliverAtPause } from './pause-for-clients.ts'
import { canGoBack, isOneWay, type ExpiredPart } from './way-back.ts'

/**
 * One run of a CA rotation. The rotation has three stages: members trust both CAs, get certificates of the new one, and
 * then trust only the new one. It pauses between them, so that the user can give the clients new files.
 */
export interface Rotation {
  session: Session
  options: RotateOptions
  /** `pki/` before the run. */
  store: PkiStore
  record: OperationRecord
  /** The generation of the old CA. */
  from: number
  /** The new CA. */
  to: NextCa
  aborting: boolean
  /** Set if the old CA, or certificates that cannot be renewed, have expired. */
  expiry: ExpiredPart | undefined
  /** True if clients may have received certificates of the new CA, which an abort must allow for. */
  handedOut: boolean
  /** Copies the clients' files to their machines at a pause. If that fails, the pause cannot be passed. */
  deliveries: PauseDeliveries
}

/** Runs the stages up to the next pause. */
export async function runRotation(rotation: Rotation, about: RunAbout): Promise<RunOutcome<ObservedState>> {
  const { session, options, store, from, to, aborting, expiry, handedOut } = rotation
  const { rotateCa, replaceExpiredCa, abortCa, withLocalNames } = await import('../../../../playbooks/rotate-ca.ts')
  const playbook = aborting ? abortCa({ handedOut }) : expiry === undefined ? rotateCa : replaceExpiredCa
  const hasSigner =
    session.cluster.pki.signer !== undefined || store.trusted.some((ca) => store.signerCa(ca) !== undefined)
  // The certificates of an external signer may lack the name localhost. `withLocalNames` adds the steps that update the
  // address at which etcdctl and the backups on a host reach their member.
  const { stages } = hasSigner ? withLocalNames(playbook) : playbook
  const change = rotating({ from, to, ...(expiry !== undefined && { restartTogether: true as const }) })
  // Note which clients are connected before the stages run. Skip that after an expiry, when all are rejected anyway.
  if (expiry === undefined) await watchClients(session)
  const atPause = (userContinues: boolean): Promise<boolean> => passesPause(rotation, userContinues)
  const outcome = await runStages(session, stages, options, { ...change, atPause, ...about })
  // A member reads its CAs only at its start, so the one on an unreachable host may still trust the old CA.
  const haveAllRestarted = session.cluster.nodes.every(({ name }) => reached(outcome.observed, name) !== undefined)
  // Once no member trusts the old CA, the revocation list can omit its certificates.
  if (outcome.pausedAt === undefined && haveAllRestarted) await (await openRotationStore(session)).retireFormerCas()
  return outcome
}

/**
 * Delivers the files of a pause to the clients, and returns whether the run may go on. `userContinues` is true if the
 * user has asked to pass this pause.
 */
async function passesPause(rotation: Rotation, userContinues: boolean): Promise<boolean> {
  const { session, options, from, aborting, deliveries } = rotation
  const store = await openRotationStore(session)
  // The pause begins in this run, unless `--continue` passes one that an earlier run has begun.
  if (!userContinues || options.pause === false) await beginPause(session, pauseOf(rotation, store))
  if (!(await (userContinues ? deliveries.mayPass(session) : deliverAtPause(session, options, rotation)))) return false
  // Ask about the restarts of the last stage now: once `pki/` has recorded that stage, it cannot be rolled back.
  const isNextStageLast = aborting || caTargetOf(store, from) === 'issue from the new'
  if (!(await mayDisruptClients(session, nextStage(rotation, store, isNextStageLast), options))) return false
  if (isNextStageLast && options.allowDowntime !== true)
    await confirmRestarts(session, options, 'to trust other CAs', await observeHosts(session))
  return true
}

/**
 * Identifies the pause by the start time of its operation, and tells what clients must load: the CA or a certificate.
 */
function pauseOf({ record, from, aborting, expiry }: Rotation, store: PkiStore): ClientPause {
  const needsCa = !aborting && (expiry !== undefined || caTargetOf(store, from) === 'trust both')
  return { operation: record.since, change: needsCa ? 'ca' : 'certificate' }
}

/** Describes how the stage after the pause can lock clients out, for the question to the user. */
function nextStage(rotation: Rotation, store: PkiStore, isNextStageLast: boolean): Disruption {
  const { operation, change } = pauseOf(rotation, store)
  const whichCa = rotation.aborting ? 'old' : 'new'
  return {
    what: isNextStageLast
      ? `the members will trust only the ${whichCa} CA`
      : 'the members will present certificates of the new CA',
    fix: [
      `each client must have loaded ${clientBundlePath(store)}${isNextStageLast ? `, and a certificate of the ${whichCa} CA` : ''}`,
    ],
    change,
    afterPauseOf: operation,
  }
}

/** Verifies the certificates with TLS handshakes. Then reports the end of the rotation, or what to do at its pause. */
export async function reportRotation(
  rotation: Rotation,
  { pausedAt, observed }: RunOutcome<ObservedState>,
  { locatedRecord }: RunAbout,
): Promise<void> {
  const { session, options, aborting, expiry, deliveries } = rotation
  const { emit } = session
  const store = await openRotationStore(session)
  const verify = (): Promise<void> => proveCertificates(session, options, store, { operation: rotationName })
  if (pausedAt === undefined)
    return checkThenAlways(session, verify, async () => {
      const caFile = await updateClientFilesOfPause(session, store, observed)
      if (caFile !== undefined)
        emit({ type: 'note', message: `clients without deliver trust both CAs until you give them ${caFile} again` })
      emit({ type: 'note', message: doneText(store) })
      await deliver(session, options, 'all')
    })
  // The run has stopped at a pause. Verify before the pause is recorded, so that `--continue` cannot pass it after a
  // failure.
  await verify().catch((error: unknown) => {
    const { operation } = locatedRecord
    emit({
      type: 'warning',
      code: 'operation-unfinished',
      message: `${operation.name} is unfinished`,
      next: commandsToEnd(operation, unreachableNames(session.connections), {
        canAbort: canGoBack(store, operation),
      }),
    })
    throw error
  })
  const next = rotationFinishLine(aborting)
  const abort = suggest`rotate-certs --ca --abort`
  const back =
    aborting || expiry !== undefined || isOneWay(store, rotation.from)
      ? []
      : [`to go back to the old CA instead: ${abort}`]
  const clients = { ...pauseOf(rotation, store), again: aborting ? abort : suggest`rotate-certs --ca` }
  await exportForClients(session, store, pausedAt, { locatedRecord, next, clients, back, observed })
  warnOfFormerSigner(session, store, next)
  deliveries.refuseIfHeld(rotationName, next)
}

export async function openRotationStore(session: Session): Promise<PkiStore> {
  const { pki, name } = session.cluster
  const store = await session.state.openPkiToSign()
  if (store !== undefined) return store
  throw refusedError({
    message: `${pki.dir} contains no certificates of ${name}`,
    next: 'copy the directory pki/ from the controller that created the cluster',
  })
}

export function doneText(store: PkiStore): string {
  const subjects = store.cas().map(({ subject }) => `"${subject}"`)
  return `members trust only ${subjects.join(' and ')}, valid until ${store.expiringCa().notAfter.toISOString().slice(0, 10)}`
}

export function rotationFinishLine(aborting: boolean): string {
  return suggest`rotate-certs --ca ${aborting && '--abort'} --continue`
}
