import { words, type Suggestion } from '#base/suggest.ts'
import { removeFromInventory } from '#editing/remove-nodes.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { readKnownSecrets } from '#features/cluster/api.ts'
import { initialCluster } from '#inventory/network/urls.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { recordedOperation } from '#preflight/unfinished.ts'
import { liveRun } from '#session/live-run.ts'
import { beginOperation } from '#session/operation/record.ts'
import type { OperationPlan } from '#session/operation/run.ts'
import type { Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { resumeLocks } from './locks/confirm.ts'
import { patroniRestored } from './locks/messages.ts'
import { withLaterLocks } from './locks/remove.ts'
import { lockReader, type ReadLocks } from './locks/stored.ts'
import { prepareAhead, type Prepared } from './prepare/ahead.ts'
import { confirmDeadHosts } from './restore/dead-hosts.ts'
import { formCluster, type FormOptions } from './restore/form.ts'
import { isAmong, namesOf } from './restore/members.ts'
import { presentClusterId } from './restore/older-pki.ts'
import { duringTlsEnable } from './restore/paused-tls.ts'
import { restorationOf, type Restoration } from './restore/recorded.ts'
import type { BeforeRestore, AddFinalWarnings, RestorationOptions } from './restore/run.ts'
import { situationOf, type Situation } from './restore/situation.ts'
import { rescueWrites } from './restore/start-over.ts'

/** What a run has found before it chooses the data. */
interface Assessed extends Situation {
  /** The session with the whole inventory, including the dead hosts. */
  fullSession: Session
  beforeRestore: BeforeRestore
  /** The ID of the cluster that exists now. */
  present: string | undefined
}

/** The state of the cluster and the user's flags, from which a restore is planned. */
export interface Planning extends Assessed {
  /** Reads the clients' locks (keys with a short lease) in a database. */
  readLocks: ReadLocks
  allowsOldLocks: boolean
  allowsRunningPatroni: boolean
  /** Adds warnings to the end of the output. */
  leave: AddFinalWarnings
}

/** A way to choose the data: `recover` takes the newest that is left, and `snapshot restore` what the user names. */
export interface RestoreStrategy {
  /** Whether a new operation ends the present cluster. */
  replaces: boolean
  /** Returns true if the unfinished operation cannot be resumed, so that a new one takes its place. */
  startsOver?(fullSession: Session, beforeRun: BeforeRestore, store: PkiStore | undefined): Promise<boolean>
  choose(situation: Planning): Promise<Choice>
}

/** The data that a strategy has chosen, with the steps that differ between the two commands. */
export interface Choice extends FormOptions {
  record: OperationRecord
  /** The hosts that the user has confirmed with `--gone`. */
  named: readonly string[]
  check(): Promise<Problem[]>
  /** Shows the data and asks. Stops no member. A resumed run that can no longer choose other data skips this. */
  confirm(): Promise<TakeData>
  report(recorded: Restoration, observed: ObservedState): Promise<void>
}

/** Returns the facts about the confirmed data for the record. It may stop members, but leaves their data in place. */
export type TakeData = () => Promise<Partial<Restoration>>

/**
 * Plans `recover` and `snapshot restore`. Both build a new cluster from existing data, without the hosts that are dead
 * (`gone`). The parts of the plan run in this order: `check`, `ask`, `prepare`, `editInventory`, `run`, `report`.
 * docs/recovery-states.md describes the states in which a run can find the cluster.
 */
export async function planRestoration(
  fullSession: Session,
  options: RestorationOptions,
  strategy: RestoreStrategy,
  beforeRun: BeforeRestore,
  leave: AddFinalWarnings,
): Promise<OperationPlan> {
  await refuseLiveRun(fullSession)
  const assessed = await assess(fullSession, strategy, beforeRun)
  const consents = {
    allowsOldLocks: options.allowOldLocks === true,
    allowsRunningPatroni: options.allowRunningPatroni === true,
  }
  const situation = { ...assessed, ...consents, readLocks: lockReader(assessed.session), leave }
  const choice = await strategy.choose(situation)
  // The dead hosts may still have secrets on their disks.
  const secretWarnings = await readKnownSecrets(fullSession, {
    hosts: situation.gone,
    observed: beforeRun.observed,
    endsCluster: true,
  })
  // Set by `ask`, and called by `prepare`.
  let takeData: TakeData
  let prepared: Prepared | undefined
  return {
    record: choice.record,
    check: choice.check,
    ask: async () => {
      // `settled` is the record of an interrupted run whose data is final, so the user cannot choose again.
      takeData = await (situation.settled === undefined
        ? choice.confirm()
        : confirmResuming(situation, situation.settled, choice))
    },
    prepare: async () => {
      const facts = await takeData()
      const record = { ...choice.record, args: { ...choice.record.args, ...facts } }
      // While the old cluster is intact, build the new data beside it, which shortens the outage.
      if (situation.settled === undefined && !situation.hasEnded)
        prepared = await prepareAhead(situation, record, choice.snapshot)
      // From here on, the hosts that have not answered count as dead.
      await beforeRun.silence.giveUp()
      // Building the data takes long, so check again which of the clients' locks are still held.
      return { ...facts, ...(prepared && (await withLaterLocks(situation, restorationOf(record)))) }
    },
    ...((situation.clusterId !== undefined || situation.gone.length > 0) && withoutDeadNodes(situation)),
    run: (_, about) => formCluster(situation, options, about, { ...choice, prepared }),
    report: async (_, { observed }, { locatedRecord }) => {
      const recorded = restorationOf(locatedRecord.operation)
      if (recorded.hasPatroni === true) fullSession.emit(patroniRestored)
      refuse(fullSession, secretWarnings)
      await choice.report(recorded, observed)
    },
  }
}

async function assess(fullSession: Session, strategy: RestoreStrategy, asRead: BeforeRestore): Promise<Assessed> {
  const store = await fullSession.state.openPki()
  const startsOver = (await strategy.startsOver?.(fullSession, asRead, store)) === true
  // If `tls enable` is unfinished, clients may still use http. `asRestored` then makes the new cluster accept it too.
  const { found: beforeRun, asRestored } = duringTlsEnable(
    fullSession.cluster,
    startsOver ? { ...asRead, resumedRecord: undefined } : asRead,
  )
  const presentId = presentClusterId(fullSession.cluster, beforeRun.observed, store)
  const { session, ...rest } = situationOf(fullSession, beforeRun, store, strategy.replaces ? presentId : undefined)
  return {
    ...rest,
    session: { ...session, cluster: asRestored(session.cluster) },
    fullSession,
    beforeRestore: beforeRun,
    present: presentId,
  }
}

/**
 * The data of this resumed run is final (`settled`), so only hosts that have died since the last run need a
 * confirmation.
 */
async function confirmResuming(
  situation: Planning,
  settled: Restoration,
  { named, record }: Choice,
): Promise<TakeData> {
  await situation.beforeRestore.silence.waitOut()
  const locks = resumeLocks(situation, settled)
  await confirmDeadHosts(situation, named, record.finish)
  return async () => ({ ...locks, ...(await rescueWrites(situation)) })
}

/**
 * Builds the operation record, from which an interrupted restore can resume. It keeps the arguments of the run that
 * this one resumes (`earlier`). A new record notes the unfinished operation that it replaces, which `--abort` brings
 * back.
 */
export async function buildRestoreRecord(
  { fullSession, beforeRestore, session, clusterId, gone, survivors, earlier, store }: Planning,
  { name, finish, args: commandArgs }: Pick<OperationRecord, 'name' | 'finish' | 'args'>,
): Promise<OperationRecord> {
  const baseArgs = earlier ?? {
    replaced: await recordedOperation(fullSession.state, beforeRestore.observed),
    ...(store === undefined && { hasNewCa: true }),
  }
  const args = { ...baseArgs, ...commandArgs, clusterId, gone, survivors, members: initialCluster(session.cluster) }
  // `onHosts` notes that the hosts have a copy of the record. Drop it: shutting down the members deletes those copies,
  // which would then look as if another controller had finished the operation.
  const { onHosts: _, ...begun } =
    beforeRestore.resumedRecord ?? beginOperation({ name, args, finish }, beforeRestore.suspended)
  return { ...begun, args, finish }
}

/** The part of the command line that confirms the dead hosts. */
export function deadHostsOption({ gone }: Pick<Situation, 'gone'>): Suggestion {
  return gone.length === 0 ? [] : words`--gone ${namesOf(gone).join(',')}`
}

/** A restore may cancel an operation that was interrupted, but not one that is running right now. */
async function refuseLiveRun(session: Session): Promise<void> {
  const other = await liveRun(session)
  if (other !== undefined) throw other
}

/**
 * Writes the record, and deletes the nodes of dead hosts from the inventory. Taking this tool's locks on the hosts
 * proves that no other run has begun while the user answered the questions.
 */
function withoutDeadNodes({ fullSession, session, gone }: Planning): Pick<OperationPlan, 'editInventory'> {
  const { cluster } = session
  const dead = fullSession.cluster.nodes.filter((node) => isAmong(gone, node))
  // What remains for the user to do if the inventory cannot be edited.
  const manualEdit = { message: `${cluster.file} still has ${namesOf(dead).join(', ')}`, next: 'edit it, then:' }
  return {
    editInventory: (saveRecord) =>
      withLocks(session, async () => {
        const isEdited =
          dead.length === 0 ||
          (await removeFromInventory(fullSession, dead, (edit) => saveRecord({ edit }), { isConfirmed: true })) ===
            'edited'
        await saveRecord()
        return isEdited ? { cluster } : { cluster, open: manualEdit }
      }),
  }
}
