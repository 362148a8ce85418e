import { membersToRecord } from '#desired/recorded-members.ts'
import type { EtcdStage } from '#desired/state.ts'
import { endRecord, type LocatedRecord } from '#engine/located-record.ts'
import type { RunOutcome, RunContext } from '#engine/run-context.ts'
import type { Node } from '#inventory/model.ts'
import { withoutNode } from '#inventory/without-node.ts'
import { observeHosts } from '#observe/hosts.ts'
import type { ObservedState } from '#observe/state.ts'
import { recordNames } from '#preflight/unfinished.ts'
import { appliedCluster, describeSame, recordApplied } from '../applied.ts'
import { recordRemovedHosts } from '../left-hosts.ts'
import { readCommandsToEnd } from '../operation/ways-out.ts'
import type { ChangeOptions } from '../options.ts'
import { contextOf, type Session } from '../session.ts'
import { keepingLocks, withLocks } from '../with-locks.ts'
import { applyStages } from './apply.ts'
import { askingBeforeDisruption } from './ask-before-cutting-clients.ts'
import { askingBeforeDowntime } from './ask-before-downtime.ts'
import { askingBeforeOlderFiles } from './ask-before-older-files.ts'
import { callingBeforeChanges } from './before-changes.ts'
import { isPartOfRestore, type ChangeRun } from './cluster-change.ts'
import { openProvider } from './etcd-provider.ts'
import { recordSecrets } from './replaced-secrets.ts'
import { revokeUnusedKeys } from './revoke-unused-keys.ts'
import { wholeInventory } from './scope.ts'
import { inputsOf, readSecrets, withOptionalFiles, withReadableSecrets } from './step-inputs.ts'
import { pausingAtRejectedClients } from './stop-at-harm.ts'

/** How a command's run differs from that of `up`. */
export interface RunStagesOptions extends ChangeRun, Pick<RunContext, 'atPause'> {
  /**
   * Set if the run belongs to an operation, a command that can be resumed: its record, and the places of its copies.
   */
  locatedRecord?: LocatedRecord
  /** The pauses between stages that the run passes: the `next` one with `--continue`, `all` with `--no-pause`. */
  pauses?: 'next' | 'all' | undefined
  /** The command calls `revokeUnusedKeys` itself, after it has tested the new certificates. */
  revokesLater?: true
  /** Runs once, before the first change of `pki/` or a host. */
  beforeChanges?: (observed: ObservedState) => Promise<void>
}

/**
 * Runs the stages of a playbook on the cluster. The engine does that with a provider, which reads the hosts and
 * prepares the desired state. This opens the provider, wraps it with the questions to the user, and calls the engine.
 * Afterwards it records the members in `pki/` and revokes unused keys. The record of an operation is deleted last, so
 * that repeating the command also resumes an interrupted revocation.
 */
export async function runStages(
  session: Session,
  playbookStages: readonly EtcdStage[],
  options: ChangeOptions,
  { locatedRecord, pauses, atPause, revokesLater, beforeChanges, ...change }: RunStagesOptions = {},
): Promise<RunOutcome<ObservedState>> {
  const operation = locatedRecord && recordNames(locatedRecord.operation)
  // An operation must be able to finish, so a missing secret or a failed step of an optional feature is only a warning.
  const isOperation = locatedRecord !== undefined
  const stages = isOperation ? withOptionalFiles(playbookStages) : playbookStages
  const writesAll = playbookStages.some(({ steps }) => steps.some(({ inputs }) => inputs?.settings === 'all'))
  // If administrators share `pki/` and the inventory through the hosts, announce how much of it this run applies.
  if (change.scope?.writes.includes('files') !== false)
    await session.sharing?.beforeApplying(writesAll ? 'all' : 'certificates')
  const { binaries, secretsOf } = inputsOf(playbookStages)
  const uses = { binaries, secretsOf: await withReadableSecrets(session, secretsOf, { areOptional: isOperation }) }
  // Missing systemd units that etcd's unit requires matter only if a step writes that unit.
  const mayLackUnits = playbookStages.every(({ steps }) => steps.every(({ inputs }) => inputs?.settings === undefined))
  // An operation always writes its record, so it takes the locks at once instead of comparing the hosts first.
  const operationOptions = operation && { operation, locksAtOnce: true as const }
  const plainProvider = await openProvider(session, { ...operationOptions, mayLackUnits, uses, ...change })
  // Ask before a change that can lock out clients. An operation has its own questions for that.
  const askingProvider =
    locatedRecord === undefined ? askingBeforeDisruption(plainProvider, stages, session) : plainProvider
  // Pause if the members begin to reject clients, unless `--continue` or `--no-pause` says that these are ready.
  const watchingProvider =
    pauses === undefined
      ? pausingAtRejectedClients(askingProvider, session, locatedRecord !== undefined)
      : askingProvider
  const provider = askingBeforeDowntime(
    askingBeforeOlderFiles(watchingProvider, stages, session),
    stages,
    session,
    options,
  )
  const work = {
    stages,
    provider: callingBeforeChanges(provider, beforeChanges),
    // The engine must not delete the operation's record: that happens below, after the revocation.
    locatedRecord: locatedRecord && { ...locatedRecord, stays: true as const },
    pauses,
    atPause,
  }
  const outcome = await keepingLocks(session, async () => {
    try {
      const applied = await applyStages(session, work, options)
      await recordMembers(session, applied.observed, change)
      if (revokesLater !== true) await revokeKeysAfterRun(session, applied.observed, { ...operationOptions, ...change })
      if (locatedRecord !== undefined && locatedRecord.stays !== true && applied.pausedAt === undefined)
        await withLocks(session, (locked) => endRecord(locatedRecord, contextOf(locked)))
      return applied
    } catch (error) {
      if (locatedRecord !== undefined && !session.signal.aborted) await warnOfUnfinished(session)
      throw error
    }
  })
  await recordSecrets(session, await readSecrets(session, uses.secretsOf))
  return outcome
}

/** Revokes the keys that the run has replaced, and those of hosts that have left. */
async function revokeKeysAfterRun(session: Session, observed: ObservedState, change: ChangeRun): Promise<void> {
  const { scope = wholeInventory, commandWithOn, joins, leaves } = change
  // Revoke nothing after a run that writes no files, or after `up` or `restart` (`commandWithOn`) for only some nodes
  // (`--on`).
  if (!scope.writes.includes('files') || (commandWithOn !== undefined && session.on !== undefined)) return
  // A restore can add its members in several runs. Only the last one, which applies the inventory, knows all nodes.
  if (isPartOfRestore(change) && !scope.writes.includes('inventory')) return
  const leaving = leaves?.rejoins === true ? undefined : leaves?.name
  const cluster = leaving === undefined ? session.cluster : withoutNode(session.cluster, leaving)
  const areRevoked = await revokeUnusedKeys({ ...session, cluster }, observed, leaving)
  const changesHosts = (joins ?? leaves) !== undefined || isPartOfRestore(change)
  // A host that has left may still have valid keys, so end with the exit code for "needs attention".
  if (!areRevoked && changesHosts) session.needsAttention?.()
}

/** If the operation has a record, it blocks all other commands, so print how to finish or cancel it. */
export async function warnOfUnfinished(session: Session): Promise<void> {
  const { state, emit } = session
  const record = await state.record.read()
  if (record === undefined) return
  // A failure of this reading must not replace the error of the run.
  const observed = await observeHosts({ ...session, emit: () => {} }).catch(() => undefined)
  const next = await readCommandsToEnd(session, record, observed)
  emit({ type: 'warning', message: `${record.name} is unfinished`, next })
}

/**
 * Records the members in `pki/` after each run, so that later commands can find their hosts even after the cluster was
 * shut down or replaced. An error does not fail the command, as the next run records them again.
 */
async function recordMembers(
  { cluster, state, recorder }: Session,
  observed: ObservedState,
  { scope, renewal, mixesReleases, joins, leaves }: ChangeRun,
): Promise<void> {
  const store = await state.openPki().catch(() => undefined)
  if (store?.records.formed === undefined) return
  // Read this first, as it is valid only for the members that `pki/` had until now.
  const before = await appliedCluster(cluster, store)
  await recordRemovedHosts(store, cluster, observed).catch(() => {})
  const members = membersToRecord(cluster, observed, store.records.formed.members)
  // With a shared `pki/` (`cluster.state`), a difference in SSH logins is not recorded. Otherwise two administrators
  // with different logins would keep overwriting each other's copy.
  const isSame =
    withoutLogins(members) === withoutLogins(store.records.formed.members ?? []) && store.records.ended.length === 0
  if (cluster.state === undefined || !isSame) await store.records.recordMembers(members).catch(() => {})
  // Record the inventory as applied, except after two kinds of run that apply only a part of it: a repair during an
  // upgrade, which keeps the old release, and a renewal of old certificates (`lastThird`).
  const isRepairDuringUpgrade = mixesReleases === true && (joins ?? leaves) !== undefined
  if (scope?.writes.includes('files') === false || renewal?.lastThird === true || isRepairDuringUpgrade) return
  await recordApplied(store, cluster).catch(() => {})
  if (before.isRecorded && !describeSame(before.cluster, cluster))
    await recorder?.onApplied(before.cluster, (await appliedCluster(cluster, store)).cluster)
}

function withoutLogins(members: readonly Node[]): string {
  return JSON.stringify(members.map(({ ssh: { host, port }, ...member }) => ({ ...member, host, port })))
}
