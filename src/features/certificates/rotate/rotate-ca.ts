import { DeployError, refusedError, usageError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { checksumOf } from '#deployed/service/deployed-unit.ts'
import { refuseForbiddingCa } from '#desired/ca-limits.ts'
import { adminName, trustTexts } from '#desired/certificate-requests.ts'
import { hostsClockMs, issueTimes, refuseWrongClock } from '#desired/issue-times.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { type Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { deliver, refuseUndeliverable } from '#features/delivery/api.ts'
import type { NodeName } from '#inventory/model.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { observeHosts } from '#observe/hosts.ts'
import { voters } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { NextCa } from '#pki/next-ca.ts'
import { differsFromSigner } from '#pki/signer/differs.ts'
import type { PkiStore } from '#pki/store.ts'
import { confirmRestarts, confirmUnavoidableDowntime } from '#session/confirm.ts'
import { confirmedIf, type Verdict } from '#session/operation/claims.ts'
import { beginOperation } from '#session/operation/record.ts'
import { runOperation, type BeforeRun, type Plan } from '#session/operation/run.ts'
import type { Session } from '#session/session.ts'
import { refuseMismatch } from '#session/stages/preflight-run.ts'
import { withoutNewNodes } from '#session/without-new-nodes.ts'
import { announcedPause, hasCurrentBundle } from '../announced-pause.ts'
import { PauseDeliveries } from '../pause-deliveries.ts'
import { checkMoveToSigner, refuseImportBesideSigner, signAhead } from '../signer/rotation.ts'
import { rotationArgs } from './arguments.ts'
import { caTargetOf } from './ca-stages.ts'
import type { RotateOptions } from './command.ts'
import { rotationName } from './operation-name.ts'
import { doneText, finishLine, reportRotation, runRotation, storeOf, type Rotation } from './run-rotation.ts'
import { hasBegunRotation, unrecordedRotation } from './unrecorded.ts'
import { oldCaGeneration, checkWayBack, expiryOf, type Expiry } from './way-back.ts'

/** Runs a CA rotation to its next pause. `pki/` and the hosts show the current stage. `--abort` has its own stages. */
export async function rotateCaOf(session: Session, options: RotateOptions): Promise<ExitCode> {
  if (session.on !== undefined)
    throw usageError('--on cannot be combined with --ca: all members must trust the same CAs')
  if (options.to === 'imported') refuseImportBesideSigner(session.cluster)
  const store = await storeOf(session)
  // Throws if the unfinished rotation leads to another CA than the imported one.
  if (options.to === 'imported' && store.next !== undefined) await store.beginCa({ from: 'imported' })
  return runOperation(session, options, {
    name: rotationName,
    confirmClaim: (claim) => confirmRotation(store, claim, options),
    observe: () => observeHosts(session),
    // The record is written before `pki/` names the next CA.
    decide: (found) =>
      decide(
        session,
        { ...options, ...(rotationArgs(found.own).to === 'imported' && { to: 'imported' }) },
        store,
        found,
      ),
  })
}

/** Takes the CA for `--abort` from `pki/`, because a host could name a CA that was replaced after its key leaked. */
function confirmRotation(store: PkiStore, claim: OperationRecord, options: RotateOptions): Verdict {
  const args = rotationArgs(claim)
  // In the last stage, `pki/` trusts only the new CA. The host's `from` is then safe to use: it only identifies the
  // stage, and no command can roll back to that CA.
  const isLastStage =
    store.next === undefined &&
    store.authorities.some(({ generation }) => generation === args.from && generation < store.generation)
  const knowsTarget = store.next !== undefined || isLastStage || args.to === undefined || args.to === options.to
  const isUnfinished = store.next !== undefined || (isLastStage && !hasCurrentBundle(store))
  const { told, args: announced } = announcedPause(store, claim)
  // A rollback never turns forward again.
  const isRollback = announced?.['direction'] === 'back'
  const isForward = args.direction !== 'back' && (options.continue === true ? isUnfinished : knowsTarget)
  const from = isLastStage ? args.from : oldCaGeneration(store, undefined)
  return confirmedIf(options.abort === true || isRollback || isForward, {
    args: { from, ...(isRollback && { direction: 'back' }) },
    told,
  })
}

async function decide(
  whole: Session,
  options: RotateOptions,
  store: PkiStore,
  { observed, own }: BeforeRun,
): Promise<Plan | undefined> {
  // A rotation can pause for months, and a node that was entered meanwhile must not keep it from ending.
  const session = own === undefined ? whole : withoutNewNodes(whole, observed)
  const { cluster, emit } = session
  const deliveries = new PauseDeliveries(cluster, options)
  const nothing = own === undefined ? nothingToDo(store, options) : undefined
  if (nothing !== undefined) {
    // Refuses an older copy of pki/, which may lack the result of the rotation.
    await refuseMismatch(session, observed)
    if (hasBegunRotation(store)) throw refusedError(unrecordedRotation())
    emit({ type: 'note', message: nothing })
    // A run may have been interrupted between the end of the rotation and its last delivery.
    await deliver(session, options, 'all')
    return undefined
  }
  const aborting = options.abort === true || rotationArgs(own).direction === 'back'
  const from = oldCaGeneration(store, own)
  const expiry = expiryOf(store, from, hostsClockMs(observed, Date.now(), cluster.tls.leafDays))
  const handedOut = store.issued.some(
    ({ ca, kind, name }) => ca === store.next && kind === 'client' && name !== adminName,
  )
  const record = recordOf(own, { from, ...(options.to === 'imported' && { to: options.to }) }, aborting)
  const to = nextCa(session, observed, options)
  const rotation = { session, options, store, record, from, to, aborting, expiry, handedOut, deliveries }
  return {
    record,
    check: () => checkRotation(rotation, { observed, own }),
    needs: { pki: true, clientFiles: true },
    ask: async () => {
      if (expiry !== undefined && own === undefined) await agreeToRestart(session, expiry)
      if (expiry !== undefined) return
      const why = 'to trust other CAs'
      if (restartsMembers(rotation, own)) await confirmRestarts(session, options, why, observed)
      else if (aborting && (!handedOut || options.pause === false))
        await confirmUnavoidableDowntime(session, options, { names: trustingNewCa(store, observed), why }, observed)
    },
    snapshot: { of: session },
    run: (_, about) => runRotation(rotation, { ...about, intent: { ...about.intent, elsewhere: whole.connections } }),
    report: (_, outcome, about) => reportRotation(rotation, outcome, about),
  }
}

async function checkRotation(
  { session, options, store, from, aborting, expiry }: Rotation,
  { observed, own }: Pick<BeforeRun, 'observed' | 'own'>,
): Promise<Problem[]> {
  const { cluster } = session
  // Only a new rotation checks the clocks here. When it is resumed or aborted, they matter only for new certificates.
  if (own === undefined && !aborting) refuseWrongClock(observed, cluster.tls.leafDays)
  if (!aborting) refuseUnfit(session, store, observed, options)
  await session.state.provePassphrase(store)
  if (own === undefined && expiry === undefined && areAllHealthy(cluster, observed))
    await refuseUndeliverable(session, options)
  if (aborting) return checkWayBack(store, from, options, expiry)
  // After its last stage has begun, a rotation needs no certificate.
  if (caTargetOf(store, from) === 'trust the new') return []
  refuse(session, checkMoveToSigner(cluster, store))
  await signAhead(session, store, observed)
  return []
}

function restartsMembers({ options, store, from, aborting, handedOut }: Rotation, own: BeforeRun['own']): boolean {
  const skipsPauses = options.pause === false
  if (!aborting) return skipsPauses || caTargetOf(store, from) === 'trust the old'
  // Members that have not reached the first pause may need no restart to go back.
  return (own?.told.length ?? 0) > 0 && (!handedOut || skipsPauses)
}

/** The running members that must restart to go back. An interrupted rollback may have dropped the new CA from `pki/` already. */
function trustingNewCa(store: PkiStore, observed: ObservedState): NodeName[] {
  const stored = checksumOf(...trustTexts(store))
  return reachedHosts(observed)
    .filter(
      ([, { process }]) => process && (process.environment['DEPLOYED_TRUST'] === stored) === (store.next !== undefined),
    )
    .map(([name]) => name)
}

/** Returns the reason if no rotation is unfinished and none must begin. */
function nothingToDo(store: PkiStore, options: RotateOptions): string | undefined {
  if (options.continue === true) return `no CA rotation is unfinished: ${doneText(store)}`
  if (options.abort === true) return 'no CA rotation is unfinished: there is nothing to cancel'
  if (store.next !== undefined) return undefined
  // If a run was interrupted after its last change, the same command must not begin another rotation.
  if (options.to === 'imported') {
    const last = store.authorities.findLast(({ imported }) => imported)
    return last?.generation === store.generation ? `${doneText(store)}; this is the last imported CA` : undefined
  }
  if (differsFromSigner(store)) return undefined
  if (store.signerCa()?.kinds?.includes('client') === true) return `${doneText(store)}; this is the CA of tls.signer`
  const ageMs = Date.now() - store.mainCa().notBefore.getTime()
  if (store.generation === 1 || ageMs > justRotatedMs) return undefined
  return `${doneText(store)}; this CA is younger than an hour, so no new one is created`
}

const justRotatedMs = 60 * 60_000

/** Asks before a restart, because members may still serve clients over connections from before the CA expired. */
async function agreeToRestart(session: Session, expiry: Expiry): Promise<void> {
  const { cluster, ask } = session
  const observed = await observeHosts(session)
  if (voters(cluster, observed).every(({ health }) => health === 'down')) return
  const question =
    expiry === 'CA'
      ? 'the CA has expired, so members accept no new connections: restart all members at once?'
      : expiry === 'keyless'
        ? 'certificates have expired, and the key of their CA is lost: restart all members at once?'
        : 'certificates of the old signer have expired, and the inventory no longer names it: restart all members at once?'
  if (await ask.confirm(question, '--allow-downtime')) return
  throw refusedError({ message: 'nothing was changed' })
}

/**
 * Refuses an imported CA that does not allow the members' names. The names may have changed since the import, and older
 * releases did not check them.
 */
function refuseUnfit({ cluster }: Session, store: PkiStore, observed: ObservedState, { to }: RotateOptions): void {
  const target = store.next ?? (to === 'imported' ? store.importedTarget : undefined)
  if (target === undefined) return
  try {
    refuseForbiddingCa(cluster, observed, (kind) => store.ca(target, kind))
  } catch (error) {
    if (store.next === undefined || !(error instanceof DeployError)) throw error
    const { code, message, next } = error
    throw new DeployError({
      code,
      message,
      exitCode: error.exitCode,
      next: [`go back to the old CA: ${suggest`rotate-certs --ca --abort`}`, ...next],
    })
  }
}

function nextCa({ cluster }: Session, observed: ObservedState, { to }: RotateOptions): NextCa {
  const { key, subject, caYears: years } = cluster.tls
  const { notBefore } = issueTimes(observed, Date.now(), cluster.tls.leafDays)
  return { from: to ?? 'new', key, subject, years, notBefore }
}

/** Returns the record of the unfinished rotation with the direction of this command, or a new record. */
function recordOf(own: OperationRecord | undefined, args: OperationRecord['args'], aborting: boolean): OperationRecord {
  const direction = aborting ? 'back' : 'forward'
  const about = { args: { ...args, ...own?.args, direction }, finish: finishLine(aborting) }
  return own === undefined ? beginOperation({ name: rotationName, ...about }) : { ...own, ...about }
}
