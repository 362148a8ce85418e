import { DeployError, refusedError, usageError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { checksumOf } from '#deployed/service/deployed-unit.ts'
import { refuseForbiddingCa } from '#desired/ca-limits.ts'
import { trustBundleTexts } from '#desired/certificate-requests.ts'
import { hostsClockMs, issueTimes, refuseWrongClock } from '#desired/issue-times.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { type Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { deliver, refuseUndeliverableIfNeeded } from '#features/delivery/api.ts'
import type { NodeName } from '#inventory/model.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { observeHosts } from '#observe/hosts.ts'
import { voters } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { NextCa } from '#pki/next-ca.ts'
import { isUsersClient } from '#pki/own-client.ts'
import { differsFromSigner } from '#pki/signer/differs.ts'
import type { PkiStore } from '#pki/store.ts'
import { checkRestartBesideHeld } from '#preflight/holds.ts'
import { confirmRestarts, confirmUnavoidableDowntime } from '#session/confirm.ts'
import { confirmedIf, type RecordVerdict } from '#session/operation/host-records.ts'
import { beginOperation } from '#session/operation/record.ts'
import { runOperation, type BeforeRun, type OperationPlan } from '#session/operation/run.ts'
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
import {
  doneText,
  rotationFinishLine,
  reportRotation,
  runRotation,
  openRotationStore,
  type Rotation,
} from './run-rotation.ts'
import { hasBegunRotation, unrecordedRotation } from './unrecorded.ts'
import { oldCaGeneration, checkRollback, expiryOf, type ExpiredPart } from './way-back.ts'

/**
 * Runs a CA rotation to its next pause. A rotation has three stages: trust both CAs, issue from the new one, and trust
 * only the new one. It pauses between them, so that the user can update the clients. `--abort` rolls it back.
 *
 * `store` is the directory `pki/`, which numbers its CAs by generation. `store.generation` is the CA that issues,
 * `store.next` is the new CA until the last stage begins, and `from` is the old one.
 */
export async function runCaRotation(session: Session, options: RotateOptions): Promise<ExitCode> {
  if (session.on !== undefined)
    throw usageError('--on cannot be combined with --ca: all members must trust the same CAs')
  if (options.to === 'imported') refuseImportBesideSigner(session.cluster)
  const store = await openRotationStore(session)
  // Throws if the unfinished rotation leads to another CA than the imported one.
  if (options.to === 'imported' && store.next !== undefined) await store.beginCa({ from: 'imported' })
  return runOperation(session, options, {
    name: rotationName,
    confirmClaim: (unverifiedRecord) => confirmRotation(store, unverifiedRecord, options),
    observe: () => observeHosts(session),
    // On a resume, take `--to imported` from the record, which is written before `pki/` names the next CA.
    decide: (beforeRun) =>
      decide(
        session,
        { ...options, ...(rotationArgs(beforeRun.resumedRecord).to === 'imported' && { to: 'imported' }) },
        store,
        beforeRun,
      ),
  })
}

/**
 * Decides whether to resume a rotation whose record only hosts have, and not this controller. A host is not trusted, so
 * `pki/` or the command line must confirm the record. The CA for `--abort` comes from `pki/`, because a host could name
 * a CA that was replaced after its key leaked.
 */
function confirmRotation(store: PkiStore, unverifiedRecord: OperationRecord, options: RotateOptions): RecordVerdict {
  const args = rotationArgs(unverifiedRecord)
  // In the last stage, `pki/` trusts only the new CA. The host's `from` is then safe to use: it only identifies the
  // stage, and no command can roll back to that CA.
  const isLastStage =
    store.next === undefined &&
    store.authorities.some(({ generation }) => generation === args.from && generation < store.generation)
  // Accept the record's `--to` only if `pki/` or this command line confirms it.
  const knowsTarget = store.next !== undefined || isLastStage || args.to === undefined || args.to === options.to
  // The end of a rotation updates the clients' CA bundle, so an outdated bundle shows that the last stage is
  // unfinished.
  const isUnfinished = store.next !== undefined || (isLastStage && !hasCurrentBundle(store))
  // A pause is "announced" once its instructions were printed. `told` lists these pauses, according to `pki/`.
  const { told, args: announced } = announcedPause(store, unverifiedRecord)
  // If `pki/` shows that a rollback was announced, the operation stays a rollback, whatever the host's record says.
  const isRollback = announced?.['direction'] === 'back'
  const isForward = args.direction !== 'back' && (options.continue === true ? isUnfinished : knowsTarget)
  const from = isLastStage ? args.from : oldCaGeneration(store, undefined)
  return confirmedIf(options.abort === true || isRollback || isForward, {
    args: { from, ...(isRollback && { direction: 'back' }) },
    told,
  })
}

/**
 * Plans this run for `runOperation`: its checks, its questions, the stages and the report. `resumedRecord` is set if an
 * earlier run has begun the rotation. Returns undefined if there is nothing to do.
 */
async function decide(
  fullSession: Session,
  options: RotateOptions,
  store: PkiStore,
  { observed, resumedRecord }: BeforeRun,
): Promise<OperationPlan | undefined> {
  // On a resume, ignore nodes that are no members yet. A rotation can pause for months, and a node that was added to
  // the inventory meanwhile must not block its end.
  const session = resumedRecord === undefined ? fullSession : withoutNewNodes(fullSession, observed)
  const { cluster, emit } = session
  const deliveries = new PauseDeliveries(cluster, options)
  const whyNothingToDo = resumedRecord === undefined ? nothingToDo(store, options) : undefined
  if (whyNothingToDo !== undefined) {
    // Refuses an older copy of pki/, which may lack the result of the rotation.
    await refuseMismatch(session, observed)
    if (hasBegunRotation(store)) throw refusedError(unrecordedRotation())
    emit({ type: 'note', message: whyNothingToDo })
    // A run may have been interrupted between the end of the rotation and its last delivery.
    await deliver(session, options, 'all')
    return undefined
  }
  const aborting = options.abort === true || rotationArgs(resumedRecord).direction === 'back'
  const from = oldCaGeneration(store, resumedRecord)
  // If the old CA or its certificates have expired, the members must restart together instead of one at a time.
  const expiry = expiryOf(store, from, hostsClockMs(observed, Date.now(), cluster.tls.leafDays))
  // Whether a client already has a certificate of the new CA. A rollback must then pause too.
  const handedOut = store.issued.some((leaf) => leaf.ca === store.next && isUsersClient(leaf))
  const record = recordOf(resumedRecord, { from, ...(options.to === 'imported' && { to: options.to }) }, aborting)
  const to = nextCa(session, observed, options)
  const rotation = { session, options, store, record, from, to, aborting, expiry, handedOut, deliveries }
  return {
    record,
    check: () => checkRotation(rotation, { observed, resumedRecord }),
    needs: { pki: true, clientFiles: true },
    ask: async () => {
      // After an expiry, one question at the start of the rotation covers all restarts.
      if (expiry !== undefined && resumedRecord === undefined) await agreeToRestart(session, expiry)
      if (expiry !== undefined) return
      const why = 'to trust other CAs'
      if (restartsMembers(rotation, resumedRecord)) await confirmRestarts(session, options, why, observed)
      else if (aborting && (!handedOut || options.pause === false))
        await confirmUnavoidableDowntime(
          session,
          options,
          { names: membersTrustingNewCa(store, observed), why },
          observed,
        )
    },
    snapshot: { of: session },
    run: (_, about) =>
      runRotation(rotation, {
        ...about,
        // At the end, delete the record also on the hosts that this run leaves out.
        locatedRecord: { ...about.locatedRecord, elsewhere: fullSession.connections },
      }),
    report: (_, outcome, about) => reportRotation(rotation, outcome, about),
  }
}

async function checkRotation(
  { session, options, store, from, aborting, expiry }: Rotation,
  { observed, resumedRecord }: Pick<BeforeRun, 'observed' | 'resumedRecord'>,
): Promise<Problem[]> {
  const { cluster } = session
  // After an expiry, the members restart together, which needs no quorum.
  if (expiry === undefined) refuse(session, checkRestartBesideHeld(cluster, observed))
  // Only a new rotation checks the clocks here. When it is resumed or aborted, they matter only for new certificates.
  if (resumedRecord === undefined && !aborting) refuseWrongClock(observed, cluster.tls.leafDays)
  if (!aborting) refuseUnfitImportedCa(session, store, observed, options)
  await session.state.provePassphrase(store)
  if (resumedRecord === undefined && expiry === undefined && areAllHealthy(cluster, observed))
    await refuseUndeliverableIfNeeded(session, options)
  if (aborting) return checkRollback(store, from, options, expiry)
  // After its last stage has begun, a rotation needs no certificate.
  if (caTargetOf(store, from) === 'trust the new') return []
  refuse(session, checkMoveToSigner(cluster, store))
  await signAhead(session, store, observed)
  return []
}

/** Whether this run is expected to restart the members, so that the user is asked first. */
function restartsMembers(
  { options, store, from, aborting, handedOut }: Rotation,
  resumedRecord: BeforeRun['resumedRecord'],
): boolean {
  const skipsPauses = options.pause === false
  if (!aborting) return skipsPauses || caTargetOf(store, from) === 'trust the old'
  // `told` lists the pauses that were announced. Before the first one, members may need no restart to go back.
  return (resumedRecord?.told.length ?? 0) > 0 && (!handedOut || skipsPauses)
}

/**
 * The running members that must restart for a rollback, as they trust the new CA. If an interrupted rollback has
 * already dropped that CA from `pki/`, they are those whose trust differs from `pki/`.
 */
function membersTrustingNewCa(store: PkiStore, observed: ObservedState): NodeName[] {
  // Each member has the checksum of its CA bundles in `DEPLOYED_TRUST`. While `pki/` has the next CA, an equal checksum
  // means that the member trusts it; afterwards, a different one does.
  const checksumInPki = checksumOf(...trustBundleTexts(store))
  return reachedHosts(observed)
    .filter(
      ([, { process }]) =>
        process && (process.environment['DEPLOYED_TRUST'] === checksumInPki) === (store.next !== undefined),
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

/** If the CA is younger than this, the command counts as a repetition of the rotation that has created it. */
const justRotatedMs = 60 * 60_000

/**
 * Asks before all members restart at once. In spite of the expiry, they may still serve clients over older connections.
 */
async function agreeToRestart(session: Session, expiry: ExpiredPart): Promise<void> {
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
function refuseUnfitImportedCa(
  { cluster }: Session,
  store: PkiStore,
  observed: ObservedState,
  { to }: RotateOptions,
): void {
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
function recordOf(
  resumedRecord: OperationRecord | undefined,
  args: OperationRecord['args'],
  aborting: boolean,
): OperationRecord {
  const direction = aborting ? 'back' : 'forward'
  const fields = { args: { ...args, ...resumedRecord?.args, direction }, finish: rotationFinishLine(aborting) }
  return resumedRecord === undefined
    ? beginOperation({ name: rotationName, ...fields })
    : { ...resumedRecord, ...fields }
}
