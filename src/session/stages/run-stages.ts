import { membersToRecord } from '#desired/recorded-members.ts'
import type { EtcdStage } from '#desired/state.ts'
import type { Intent } from '#engine/intent.ts'
import type { Outcome, RunContext } from '#engine/run-context.ts'
import type { Node } from '#inventory/model.ts'
import { observeHosts } from '#observe/hosts.ts'
import type { ObservedState } from '#observe/state.ts'
import { recordNames } from '#preflight/unfinished.ts'
import { recordApplied } from '../applied.ts'
import { waysOutNow } from '../operation/ways-out.ts'
import type { ChangeOptions } from '../options.ts'
import type { Session } from '../session.ts'
import { applyStages } from './apply.ts'
import { askingBeforeCuttingClients } from './ask-before-cutting-clients.ts'
import { askingBeforeDowntime } from './ask-before-downtime.ts'
import { askingBeforeOlderFiles } from './ask-before-older-files.ts'
import type { ChangeRun } from './cluster-change.ts'
import { openProvider } from './etcd-provider.ts'
import { recordSecrets } from './replaced-secrets.ts'
import { inputsOf, readSecrets, withOptionalFiles, withReadableSecrets } from './step-inputs.ts'
import { stoppingAtHarm } from './stop-at-harm.ts'

export interface Running extends ChangeRun, Pick<RunContext, 'atPause'> {
  intent?: Intent
  pauses?: 'next' | 'all' | undefined
}

/** Applies stages that lead to the inventory: reads their inputs, asks what they need, and records the result. */
export async function runStages(
  session: Session,
  listed: readonly EtcdStage[],
  options: ChangeOptions,
  { intent, pauses, atPause, ...change }: Running = {},
): Promise<Outcome<ObservedState>> {
  const operation = intent && recordNames(intent.operation)
  // An operation must come to its end, so a missing secret or a failing step of a side feature is only a warning.
  const areOptional = intent !== undefined
  const stages = areOptional ? withOptionalFiles(listed) : listed
  const writesAll = listed.some(({ steps }) => steps.some(({ inputs }) => inputs?.settings === 'all'))
  if (change.scope?.writes.includes('files') !== false)
    await session.sharing?.beforeApplying(writesAll ? 'all' : 'certificates')
  const { binaries, secretsOf } = inputsOf(listed)
  const uses = { binaries, secretsOf: await withReadableSecrets(session, secretsOf, { areOptional }) }
  const mayLackUnits = listed.every(({ steps }) => steps.every(({ inputs }) => inputs?.settings === undefined))
  // An operation writes its record in any case, so a reading before the locks could save nothing.
  const ofOperation = operation && { operation, isCertain: true as const }
  const opened = await openProvider(session, { ...ofOperation, mayLackUnits, uses, ...change })
  // An operation knows best what its stages mean for clients.
  const careful = intent === undefined ? askingBeforeCuttingClients(opened, stages, session) : opened
  // `--continue` and `--no-pause` say that the clients are ready.
  const watching = pauses === undefined ? stoppingAtHarm(careful, session, intent !== undefined) : careful
  const provider = askingBeforeDowntime(askingBeforeOlderFiles(watching, stages, session), stages, session, options)
  const work = { stages, provider, intent, pauses, atPause }
  const outcome = await applyStages(session, work, options).catch(async (error: unknown) => {
    if (intent !== undefined && !session.signal.aborted) await warnOfUnfinished(session)
    throw error
  })
  await recordMembers(session, outcome.observed, change)
  await recordSecrets(session, await readSecrets(session, uses.secretsOf))
  return outcome
}

/** If the operation has a record, it blocks all other commands, so print how to finish or cancel it. */
export async function warnOfUnfinished(session: Session): Promise<void> {
  const { state, emit } = session
  const record = await state.record.read()
  if (record === undefined) return
  // A failure of this reading must not replace the error of the run.
  const observed = await observeHosts({ ...session, emit: () => {} }).catch(() => undefined)
  const next = await waysOutNow(session, record, observed)
  emit({ type: 'warning', message: `${record.name} is unfinished`, next })
}

/**
 * Records the members after each change, for later commands that look for the members of an ended cluster. An error
 * does not fail the command, as the next change records them again.
 */
async function recordMembers(
  { cluster, state }: Session,
  observed: ObservedState,
  { scope, renewal, mixesReleases, joins, leaves }: ChangeRun,
): Promise<void> {
  const store = await state.openPki().catch(() => undefined)
  if (store?.records.formed === undefined) return
  const members = membersToRecord(cluster, observed, store.records.formed.members)
  // Ignore differences in SSH logins. Otherwise two controllers would keep overwriting each other's shared state.
  const isSame =
    withoutLogins(members) === withoutLogins(store.records.formed.members ?? []) && store.records.ended.length === 0
  if (cluster.state === undefined || !isSame) await store.records.recordMembers(members).catch(() => {})
  // A repair during an upgrade has not applied the inventory's release.
  const isBefore = mixesReleases === true && (joins ?? leaves) !== undefined
  if (scope?.writes.includes('files') !== false && renewal?.lastThird !== true && !isBefore)
    await recordApplied(store, cluster).catch(() => {})
}

function withoutLogins(members: readonly Node[]): string {
  return JSON.stringify(members.map(({ ssh: { host, port }, ...member }) => ({ ...member, host, port })))
}
