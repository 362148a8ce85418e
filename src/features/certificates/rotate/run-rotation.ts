import { refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Outcome } from '#engine/run-context.ts'
import { deliver } from '#features/delivery/api.ts'
import { observeHosts } from '#observe/hosts.ts'
import type { ObservedState } from '#observe/state.ts'
import type { NextCa } from '#pki/next-ca.ts'
import type { PkiStore } from '#pki/store.ts'
import { waysOut } from '#preflight/unfinished.ts'
import { mayCutClients, watchClients } from '#session/clients/before.ts'
import type { Cut } from '#session/clients/cut.ts'
import { beginPause, type ClientPause } from '#session/clients/pause.ts'
import { confirmRestarts } from '#session/confirm.ts'
import { unreachable } from '#session/connect.ts'
import type { RunAbout } from '#session/operation/run.ts'
import { proveThen } from '#session/prove-then.ts'
import type { Session } from '#session/session.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { clientBundlePath, exportForClients, renewHandedOut } from '../export-at-pause.ts'
import type { PauseDeliveries } from '../pause-deliveries.ts'
import { warnOfLeftSigner } from '../signer/rotation.ts'
import { proveCertificates } from '../verify.ts'
import { caTargetOf } from './ca-stages.ts'
import { rotating } from './change.ts'
import type { RotateOptions } from './command.ts'
import { rotationName } from './operation-name.ts'
import { deliverAtPause } from './pause-for-clients.ts'
import { canGoBack, isOneWay, type Expiry } from './way-back.ts'

/** One run of a CA rotation. */
export interface Rotation {
  session: Session
  options: RotateOptions
  /** `pki/` before the run. */
  store: PkiStore
  record: OperationRecord
  /** The generation of the old CA. */
  from: number
  to: NextCa
  aborting: boolean
  expiry: Expiry | undefined
  /** Clients may have certificates of the new CA. */
  handedOut: boolean
  deliveries: PauseDeliveries
}

/** Runs the stages up to the next pause. */
export async function runRotation(rotation: Rotation, about: RunAbout): Promise<Outcome<ObservedState>> {
  const { session, options, store, from, to, aborting, expiry, handedOut } = rotation
  const { rotateCa, replaceExpiredCa, abortCa, withLocalNames } = await import('../../../../playbooks/rotate-ca.ts')
  const usual = aborting ? abortCa({ handedOut }) : expiry === undefined ? rotateCa : replaceExpiredCa
  const hasSigner =
    session.cluster.pki.signer !== undefined || store.trusted.some((ca) => store.signerCa(ca) !== undefined)
  const { stages } = hasSigner ? withLocalNames(usual) : usual
  const change = rotating({ from, to, ...(expiry !== undefined && { restartTogether: true as const }) })
  // After an expiry, every client is rejected until it has the files of the pause.
  if (expiry === undefined) await watchClients(session)
  const atPause = (isPassed: boolean): Promise<boolean> => passesPause(rotation, isPassed)
  return runStages(session, stages, options, { ...change, atPause, ...about })
}

async function passesPause(rotation: Rotation, isPassed: boolean): Promise<boolean> {
  const { session, options, from, aborting, deliveries } = rotation
  const store = await storeOf(session)
  if (!isPassed || options.pause === false) await beginPause(session, pauseOf(rotation, store))
  if (!(await (isPassed ? deliveries.mayPass(session) : deliverAtPause(session, options, rotation)))) return false
  // The last stage cannot be rolled back once pki/ has recorded it.
  const isLast = aborting || caTargetOf(store, from) === 'issue from the new'
  if (!(await mayCutClients(session, nextStage(rotation, store, isLast), options))) return false
  if (isLast && options.allowDowntime !== true)
    await confirmRestarts(session, options, 'to trust other CAs', await observeHosts(session))
  return true
}

function pauseOf({ record, from, aborting, expiry }: Rotation, store: PkiStore): ClientPause {
  const needsCa = !aborting && (expiry !== undefined || caTargetOf(store, from) === 'trust both')
  return { operation: record.since, change: needsCa ? 'ca' : 'certificate' }
}

function nextStage(rotation: Rotation, store: PkiStore, isLast: boolean): Cut {
  const { operation, change } = pauseOf(rotation, store)
  const ca = rotation.aborting ? 'old' : 'new'
  return {
    what: isLast ? `the members will trust only the ${ca} CA` : 'the members will present certificates of the new CA',
    fix: [
      `each client must have loaded ${clientBundlePath(store)}${isLast ? `, and a certificate of the ${ca} CA` : ''}`,
    ],
    change,
    afterPauseOf: operation,
  }
}

export async function reportRotation(
  rotation: Rotation,
  { pausedAt, observed }: Outcome<ObservedState>,
  { intent }: RunAbout,
): Promise<void> {
  const { session, options, aborting, expiry, deliveries } = rotation
  const { emit } = session
  const store = await storeOf(session)
  const prove = (): Promise<void> => proveCertificates(session, options, store, { operation: rotationName })
  if (pausedAt === undefined)
    return proveThen(session, prove, async () => {
      const caFile = await renewHandedOut(session, store, observed)
      if (caFile !== undefined)
        emit({ type: 'note', message: `clients without deliver trust both CAs until you give them ${caFile} again` })
      emit({ type: 'note', message: doneText(store) })
      await deliver(session, options, 'all')
    })
  // The pause has delivered already. After a failure it is not announced, so that `--continue` cannot pass it.
  await prove().catch((error: unknown) => {
    const { operation: unfinished } = intent
    emit({
      type: 'warning',
      code: 'operation-unfinished',
      message: `${unfinished.name} is unfinished`,
      next: waysOut(unfinished, unreachable(session.connections), { canAbort: canGoBack(store, unfinished) }),
    })
    throw error
  })
  const next = finishLine(aborting)
  const abort = suggest`rotate-certs --ca --abort`
  const back =
    aborting || expiry !== undefined || isOneWay(store, rotation.from)
      ? []
      : [`to go back to the old CA instead: ${abort}`]
  const clients = { ...pauseOf(rotation, store), again: aborting ? abort : suggest`rotate-certs --ca` }
  await exportForClients(session, store, pausedAt, { intent, next, clients, back, observed })
  warnOfLeftSigner(session, store, next)
  deliveries.refuseIfHeld(rotationName, next)
}

export async function storeOf(session: Session): Promise<PkiStore> {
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

export function finishLine(aborting: boolean): string {
  return suggest`rotate-certs --ca ${aborting && '--abort'} --continue`
}
