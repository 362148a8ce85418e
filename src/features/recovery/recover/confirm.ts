import { existsSync } from 'node:fs'

import { suggest } from '#base/suggest.ts'
import { refuse } from '#engine/refuse.ts'
import { readSnapshot } from '#features/past/api.ts'
import { warnOfV2Keys, v2KeysOf, v2Sentence } from '#observe/data/v2-keys.ts'
import type { SnapshotFacts } from '#preflight/data/snapshot-fits.ts'
import { lostWritesAdvice } from '#preflight/members/one-cluster.ts'
import { notConfirmed } from '#session/confirm.ts'
import { warnOfDependents } from '#session/warn-of-dependents.ts'
import { settleLocks } from '../locks/confirm.ts'
import type { LockContext } from '../locks/context.ts'
import type { LockDecision } from '../locks/decide.ts'
import { stepsBeforeRestore } from '../locks/messages.ts'
import type { Data } from '../restore/data.ts'
import { confirmDeadHosts } from '../restore/dead-hosts.ts'
import { inventoryLossLines, namesOf } from '../restore/members.ts'
import { warnOfNewerSnapshot } from '../restore/newer-snapshots.ts'
import { checkRestore } from '../restore/obstacles.ts'
import { warnOfReplaced } from '../restore/old-cluster.ts'
import { printConsequences, type Consequences } from '../restore/question.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'
import { membersWithoutData, type Situation } from '../restore/situation.ts'
import { announceUsers } from '../users/announce.ts'
import { isPresentData, noChoice, recoverySourceText, surelyNewest } from './choose.ts'
import { expectedData, expectedDataLocation } from './expected-data.ts'
import type { RecoveryRequest } from './request.ts'
import { findSources, timeOfData, type SourceCandidate, type SourceSearch } from './sources.ts'
import { countKeys } from './survivors.ts'

/** What the user has been shown. Which source is the newest is known only after the survivors have stopped. */
export interface ConfirmedRecovery {
  sources: SourceCandidate[]
  likelyData: SnapshotFacts | Data
  users: Pick<Restoration, 'oldUsers'>
  /** Set if the source is known already, and lacks some of the cluster's last writes. */
  lockDecision: LockDecision | undefined
}

/**
 * Lists the sources of data, prints the consequences, and asks. A source is a backup or a survivor, which is a member
 * that still has its data. No host is changed.
 */
export async function confirmRecovery(
  situation: Situation,
  { draft, named, search }: RecoveryRequest,
  locks: LockContext,
): Promise<ConfirmedRecovery> {
  const { session, observed } = situation
  const { from, side } = search
  const sources = await listSources(situation, search)
  const likelyData = await expectedData(session, observed, sources, from)
  refuse(session, await checkRestore(session, likelyData))
  const location = await expectedDataLocation(situation, likelyData, from)
  const users = await announceUsers(situation, restorationOf(draft), location)
  const knownSource =
    sources.find(({ name, data }) => name === from || data === likelyData) ??
    (from === undefined ? surelyNewest(sources) : undefined)
  // Older data brings back locks (keys with a short lease) that clients have released since. The newest survivor and a
  // chosen side have all writes.
  const olderSource =
    side === undefined && knownSource && !isPresentData(knownSource, sources) ? knownSource : undefined
  const lockDecision = olderSource?.data && (await settleLocks(locks, olderSource.data, timeOfData(olderSource)))
  if (side !== undefined)
    session.emit({
      type: 'warning',
      code: 'other-cluster',
      message: `all members will be stopped, and the new cluster will lack every write that ${side.join(', ')} did not receive`,
      next: [lostWritesAdvice()],
    })
  warnOfReplaced(session, draft)
  warnOfV2Keys(session, observed)

  const source = knownSource && !side ? recoverySourceText(knownSource) : undecidedSourceText(sources, side)
  await confirmDeadHosts(situation, named, { source, finish: draft.finish })
  const lost = lossText(situation, olderSource, search)
  await askToEndCluster(situation, {
    source,
    lost: [lost],
    first: lockDecision ? stepsBeforeRestore(lockDecision) : [],
  })
  return { sources, likelyData, users, lockDecision }
}

async function listSources(situation: Situation, search: SourceSearch): Promise<SourceCandidate[]> {
  const { session } = situation
  const [found, keyCounts] = await Promise.all([findSources(session, search), countKeys(session, search.observed)])
  const sources = [...found, ...(await copyOfLostSurvivor(situation, search))]
  const sameCluster = sources.filter(({ isOfOtherCluster }) => isOfOtherCluster !== true)
  // The revision of a stopped survivor is not known yet.
  const newestRevision = Math.max(0, ...sameCluster.map(({ revision = Infinity }) => revision))
  if (search.from === undefined && newestRevision < Infinity)
    await warnOfNewerSnapshot(session, newestRevision, (file) => suggest`${search.command} --from ${file}`)
  if (!sources.some(({ name, isOfOtherCluster }) => name === search.from || isOfOtherCluster !== true))
    throw noChoice('no host has data or a backup of this cluster', sources, search.command)
  for (const source of sources) {
    const isRunning = source.kind === 'survivor' && source.data === undefined
    const keys = (isRunning ? keyCounts.get(source.name) : source.keys) ?? null
    session.emit({ type: 'note', message: `found ${recoverySourceText({ ...source, keys })}` })
  }
  return sources
}

/** An interrupted run may have downloaded the newest data from a survivor that is lost by now. */
async function copyOfLostSurvivor(
  { session, earlier, survivors }: Situation,
  { from }: SourceSearch,
): Promise<SourceCandidate[]> {
  const { label, file, revision } = earlier?.source ?? {}
  const isSurvivorLost = earlier?.survivors.some((name) => !survivors.includes(name)) === true
  if (!isSurvivorLost || from !== undefined || file === undefined || !existsSync(file)) return []
  const data = await readSnapshot(session, file, { skipHashCheck: true })
  return [{ kind: 'file', name: file, label: `an earlier copy of ${label}`, revision, data }]
}

function undecidedSourceText(sources: readonly SourceCandidate[], side: SourceSearch['side']): string {
  const names = side ?? sources.filter(({ isOfOtherCluster }) => isOfOtherCluster !== true).map(({ label }) => label)
  return names.length === 1 ? `the data of ${names.join()}` : `the newest data of these: ${names.join('; ')}`
}

function lossText(
  situation: Situation,
  olderSource: SourceCandidate | undefined,
  { side, from }: SourceSearch,
): string {
  if (side !== undefined) return `all writes that ${side.join(', ')} did not receive will be lost`
  if (olderSource !== undefined) {
    const time = timeOfData(olderSource)
    return `all writes after ${olderSource.revision === undefined ? 'those of the source' : `revision ${olderSource.revision}`}${time === undefined ? '' : ` (${time})`} will be lost`
  }
  // With `--from`, the other survivors are not compared, and may be newer.
  const unread = situation.survivors.filter((name) => from !== undefined && name !== from)
  const unused = [...membersWithoutData(situation), ...unread]
  return `the last writes will be lost if they have reached only ${unused.join(', ') || 'members without data'}`
}

async function askToEndCluster(
  { session, fullSession, observed, gone }: Situation,
  consequences: Consequences,
): Promise<void> {
  const { cluster, ask } = session
  const v2 = v2Sentence(v2KeysOf(observed))
  const question = [
    `recover replaces the cluster ${cluster.name} with a new one on ${namesOf(cluster.nodes).join(', ')}.`,
    'The old data is renamed, not deleted.',
    ...inventoryLossLines(fullSession.cluster, gone),
    ...(v2 === undefined ? [] : [`Also, ${v2}.`]),
  ]
  warnOfDependents(session, [...observed.hosts.keys()], observed)
  printConsequences(session, consequences)
  if (!(await ask.typed(question.join(' '), cluster.name, '--yes'))) throw notConfirmed()
}
