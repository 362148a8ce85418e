import { words, type Suggestion } from '#base/suggest.ts'
import { removeFromInventory } from '#editing/remove-nodes.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { initialCluster } from '#inventory/network/urls.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { recordedOperation } from '#preflight/unfinished.ts'
import { liveRun } from '#session/live-run.ts'
import { beginOperation } from '#session/operation/record.ts'
import type { Plan } from '#session/operation/run.ts'
import type { Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { resumeLocks } from './locks/confirm.ts'
import { patroniRestored } from './locks/messages.ts'
import { withLaterLocks } from './locks/remove.ts'
import { lockReader, type ReadLocks } from './locks/stored.ts'
import { prepareAhead, type Prepared } from './prepare/ahead.ts'
import { formCluster, type FormOptions } from './restore/form.ts'
import { confirmGone } from './restore/gone.ts'
import { isAmong, namesOf } from './restore/members.ts'
import { presentClusterId } from './restore/older-pki.ts'
import { duringTlsEnable } from './restore/paused-tls.ts'
import { restorationOf, type Restoration } from './restore/recorded.ts'
import type { BeforeRestore, Leave, RestorationOptions } from './restore/run.ts'
import { situationOf, type Situation } from './restore/situation.ts'
import { rescueWrites } from './restore/start-over.ts'

/** What a run has found before it chooses the data. */
interface Assessed extends Situation {
  /** The session with the whole inventory, including the dead hosts. */
  whole: Session
  found: BeforeRestore
  /** The ID of the cluster that exists now. */
  present: string | undefined
}

export interface Planning extends Assessed {
  readLocks: ReadLocks
  allowsOldLocks: boolean
  allowsRunningPatroni: boolean
  leave: Leave
}

/** A way to choose the data: `recover` takes the newest that is left, and `snapshot restore` what the user names. */
export interface Way {
  /** Whether a new operation ends the present cluster. */
  replaces: boolean
  /** Returns true if the unfinished operation cannot be resumed, so that a new one takes its place. */
  startsOver?(whole: Session, found: BeforeRestore, store: PkiStore | undefined): Promise<boolean>
  choose(situation: Planning): Promise<Choice>
}

export interface Choice extends FormOptions {
  record: OperationRecord
  /** The hosts that the user has confirmed with `--gone`. */
  named: readonly string[]
  check(): Promise<Problem[]>
  /** Shows the data and asks. Stops no member. A run whose data is settled skips this. */
  confirm(): Promise<TakeData>
  report(recorded: Restoration, observed: ObservedState): Promise<void>
}

/** Returns the facts about the confirmed data for the record. It may stop members, but leaves their data in place. */
export type TakeData = () => Promise<Partial<Restoration>>

/** The plan of `recover` and `snapshot restore`. docs/recovery-states.md describes the states that it can find. */
export async function planRestoration(
  whole: Session,
  options: RestorationOptions,
  way: Way,
  found: BeforeRestore,
  leave: Leave,
): Promise<Plan> {
  await refuseLiveRun(whole)
  const assessed = await assess(whole, way, found)
  const consents = {
    allowsOldLocks: options.allowOldLocks === true,
    allowsRunningPatroni: options.allowRunningPatroni === true,
  }
  const situation = { ...assessed, ...consents, readLocks: lockReader(assessed.session), leave }
  const choice = await way.choose(situation)
  let takeData: TakeData
  let prepared: Prepared | undefined
  return {
    record: choice.record,
    check: choice.check,
    ask: async () => {
      takeData = await (situation.settled === undefined
        ? choice.confirm()
        : confirmResuming(situation, situation.settled, choice))
    },
    prepare: async () => {
      const facts = await takeData()
      const record = { ...choice.record, args: { ...choice.record.args, ...facts } }
      if (situation.settled === undefined && !situation.hasEnded)
        prepared = await prepareAhead(situation, record, choice.snapshot)
      await found.silence.giveUp()
      return { ...facts, ...(prepared && (await withLaterLocks(situation, restorationOf(record)))) }
    },
    ...((situation.clusterId !== undefined || situation.gone.length > 0) && withoutGoneNodes(situation)),
    run: (_, about) => formCluster(situation, options, about, { ...choice, prepared }),
    report: async (_, { observed }, { intent }) => {
      const recorded = restorationOf(intent.operation)
      if (recorded.hasPatroni === true) whole.emit(patroniRestored)
      await choice.report(recorded, observed)
    },
  }
}

async function assess(whole: Session, way: Way, read: BeforeRestore): Promise<Assessed> {
  const store = await whole.state.openPki()
  const startsOver = (await way.startsOver?.(whole, read, store)) === true
  const { found, asRestored } = duringTlsEnable(whole.cluster, startsOver ? { ...read, own: undefined } : read)
  const present = presentClusterId(whole.cluster, found.observed, store)
  const { session, ...rest } = situationOf(whole, found, store, way.replaces ? present : undefined)
  return { ...rest, session: { ...session, cluster: asRestored(session.cluster) }, whole, found, present }
}

/** The data is settled, so only hosts that have died since the last run need a confirmation. */
async function confirmResuming(
  situation: Planning,
  settled: Restoration,
  { named, record }: Choice,
): Promise<TakeData> {
  await situation.found.silence.waitOut()
  const locks = resumeLocks(situation, settled)
  await confirmGone(situation, named, record.finish)
  return async () => ({ ...locks, ...(await rescueWrites(situation)) })
}

/** The record of a new or resumed restore or recovery. */
export async function recordOf(
  { whole, found, session, clusterId, gone, survivors, earlier, store }: Planning,
  { name, finish, args: own }: Pick<OperationRecord, 'name' | 'finish' | 'args'>,
): Promise<OperationRecord> {
  const before = earlier ?? {
    replaced: await recordedOperation(whole.state, found.observed),
    ...(store === undefined && { hasNewCa: true }),
  }
  const args = { ...before, ...own, clusterId, gone, survivors, members: initialCluster(session.cluster) }
  // Ending members removes the record from their hosts. That must not look as if another controller had finished the
  // operation.
  const { onHosts: _, ...begun } = found.own ?? beginOperation({ name, args, finish }, found.suspended)
  return { ...begun, args, finish }
}

/** The part of the command line that confirms the dead hosts. */
export function goneOption({ gone }: Pick<Situation, 'gone'>): Suggestion {
  return gone.length === 0 ? [] : words`--gone ${namesOf(gone).join(',')}`
}

/** A restore may end the record of another operation, but not while that operation runs. */
async function refuseLiveRun(session: Session): Promise<void> {
  const other = await liveRun(session)
  if (other !== undefined) throw other
}

/**
 * Writes the record, and deletes the nodes of dead hosts from the inventory. Taking the locks proves that no other run
 * has begun while the user answered the questions.
 */
function withoutGoneNodes({ whole, session, gone }: Planning): Pick<Plan, 'editInventory'> {
  const { cluster } = session
  const dead = whole.cluster.nodes.filter((node) => isAmong(gone, node))
  const open = { message: `${cluster.file} still has ${namesOf(dead).join(', ')}`, next: 'edit it, then:' }
  return {
    editInventory: (keep) =>
      withLocks(session, async () => {
        const isEdited =
          dead.length === 0 ||
          (await removeFromInventory(whole, dead, (edit) => keep({ edit }), { isConfirmed: true })) === 'edited'
        await keep()
        return isEdited ? { cluster } : { cluster, open }
      }),
  }
}
