import { suggest } from '#base/suggest.ts'
import { refuse } from '#engine/refuse.ts'
import { warnOfV2Keys, v2KeysOf, v2Sentence } from '#observe/data/v2-keys.ts'
import { lostWritesAdvice } from '#preflight/members/sides.ts'
import { notConfirmed } from '#session/confirm.ts'
import { settleLocks, renewLocks, recordLocks } from '../locks/confirm.ts'
import type { LockDecision } from '../locks/decide.ts'
import type { TakeData } from '../plan.ts'
import type { Data } from '../restore/data.ts'
import { confirmGone } from '../restore/gone.ts'
import { namesOf } from '../restore/members.ts'
import { warnOfNewerSnapshot } from '../restore/newer-snapshots.ts'
import { checkRestore } from '../restore/obstacles.ts'
import { warnOfReplaced } from '../restore/old-cluster.ts'
import { updateOlderPki } from '../restore/older-pki.ts'
import { restorationOf } from '../restore/recorded.ts'
import { raiseFor } from '../restore/revision.ts'
import type { Situation } from '../restore/situation.ts'
import { announceUsers } from '../users/announce.ts'
import { isPresentData, noChoice, sourceText, surelyNewest } from './choose.ts'
import { expectedData, placeOf } from './expected-data.ts'
import type { Recovery } from './request.ts'
import { findSources, timeOfData, type FoundSource, type Search } from './sources.ts'
import { countKeys } from './survivors.ts'
import { takeNewest } from './take-newest.ts'

export async function confirmRecovery(situation: Recovery): Promise<TakeData> {
  const { session, observed, record, search } = situation
  const { from } = search
  const sources = await listSources(situation)
  const expected = await expectedData(session, observed, sources, from)
  refuse(session, await checkRestore(session, expected))
  const users = await announceUsers(situation, restorationOf(record), await placeOf(situation, expected, from))
  const known =
    sources.find(({ data }) => data === expected) ?? (from === undefined ? surelyNewest(sources) : undefined)
  const early =
    known && isOlderData(known, sources, search)
      ? await settleLocks(situation, known.data, timeOfData(known))
      : undefined
  if (search.side)
    session.emit({
      type: 'warning',
      code: 'other-cluster',
      message: `all members will be stopped, and the new cluster will lack every write that ${search.side.join(', ')} did not receive`,
      next: [lostWritesAdvice()],
    })
  warnOfReplaced(session, record)
  warnOfV2Keys(session, observed)
  await confirmGone(situation, situation.named, record.finish)
  if (situation.earlier === undefined || situation.found.wasClaimed === true) await askToEndCluster(situation, from)
  return async () => {
    // A chosen side may serve clients, so it must not stop in vain.
    if (search.side) await situation.found.silence.waitOut()
    await updateOlderPki(situation)
    const { chosen, compared, ...taken } = await takeNewest(session, sources, search, expected)
    const locks = await locksOf(situation, chosen, compared, early)
    return { ...taken, ...users, ...locks, raise: await raiseFor(situation, taken.source.revision) }
  }
}

/** The newest data of a survivor is the present, and so is that of a chosen side. */
function isOlderData(
  source: FoundSource,
  all: readonly FoundSource[],
  { side }: Search,
): source is FoundSource & { data: Data } {
  return side === undefined && source.data !== undefined && !isPresentData(source, all)
}

async function locksOf(
  situation: Recovery,
  chosen: FoundSource & { data: Data },
  all: readonly FoundSource[],
  early: LockDecision | undefined,
): Promise<LockDecision['recorded']> {
  if (situation.search.side) return renewLocks(situation, chosen.data)
  if (isPresentData(chosen, all)) return { locks: undefined, hasPatroni: undefined, vaultWaitS: undefined }
  return recordLocks(situation, await settleLocks(situation, chosen.data, timeOfData(chosen), early))
}

async function listSources({ session, search }: Recovery): Promise<FoundSource[]> {
  const [sources, counts] = await Promise.all([findSources(session, search), countKeys(session, search.observed)])
  const own = sources.filter(({ isOfOtherCluster }) => isOfOtherCluster !== true)
  // The revision of a stopped survivor is not known yet.
  const newest = Math.max(0, ...own.map(({ revision = Infinity }) => revision))
  if (search.from === undefined && newest < Infinity)
    await warnOfNewerSnapshot(session, newest, (file) => suggest`${search.command} --from ${file}`)
  if (!sources.some(({ name, isOfOtherCluster }) => name === search.from || isOfOtherCluster !== true))
    throw noChoice('no host has data or a backup of this cluster', sources, search.command)
  for (const source of sources) {
    const isRunning = source.kind === 'survivor' && source.data === undefined
    const keys = (isRunning ? counts.get(source.name) : source.keys) ?? null
    session.emit({ type: 'note', message: `found ${sourceText({ ...source, keys })}` })
  }
  return sources
}

async function askToEndCluster(
  { session: { cluster, ask }, observed }: Situation,
  from: string | undefined,
): Promise<void> {
  const data = from === undefined ? 'the newest data' : `the data of ${from}`
  const v2 = v2Sentence(v2KeysOf(observed))
  const question = `recover ends the cluster ${cluster.name} and forms a new one on ${namesOf(cluster.nodes).join(', ')} with ${data}. The last writes may be missing. Lost hosts leave the inventory. The old data is renamed, not deleted.${v2 === undefined ? '' : ` Also, ${v2}.`}`
  if (!(await ask.typed(question, cluster.name, '--yes'))) throw notConfirmed()
}
