import { suggest } from '#base/suggest.ts'
import { refuse } from '#engine/refuse.ts'
import { warnOfV2Keys, v2KeysOf, v2Sentence } from '#observe/data/v2-keys.ts'
import { lostWritesAdvice } from '#preflight/members/one-cluster.ts'
import { notConfirmed } from '#session/confirm.ts'
import { settleLocks, renewLocks, recordLocks } from '../locks/confirm.ts'
import type { LockDecision } from '../locks/decide.ts'
import type { TakeData } from '../plan.ts'
import type { Data } from '../restore/data.ts'
import { confirmDeadHosts } from '../restore/dead-hosts.ts'
import { namesOf } from '../restore/members.ts'
import { warnOfNewerSnapshot } from '../restore/newer-snapshots.ts'
import { checkRestore } from '../restore/obstacles.ts'
import { warnOfReplaced } from '../restore/old-cluster.ts'
import { updateOlderPki } from '../restore/older-pki.ts'
import { restorationOf } from '../restore/recorded.ts'
import { readRevisionRaise } from '../restore/revision.ts'
import type { Situation } from '../restore/situation.ts'
import { announceUsers } from '../users/announce.ts'
import { isPresentData, noChoice, recoverySourceText, surelyNewest } from './choose.ts'
import { expectedData, expectedDataLocation } from './expected-data.ts'
import type { Recovery } from './request.ts'
import { findSources, timeOfData, type SourceCandidate, type SourceSearch } from './sources.ts'
import { countKeys } from './survivors.ts'
import { takeNewest } from './take-newest.ts'

/**
 * The part of `recover` before anything changes: lists the sources of data, prints the consequences, and asks. A source
 * is a backup or a survivor, which is a member that still has its data. Returns the function that then stops the
 * survivors and takes the newest data.
 *
 * `search.from` is the source that the user has named, if any. If the cluster has split in two, `search.side` lists the
 * hosts of the side that the user has chosen.
 */
export async function confirmRecovery(situation: Recovery): Promise<TakeData> {
  const { session, observed, record, search } = situation
  const { from } = search
  const sources = await listSources(situation)
  const likelyData = await expectedData(session, observed, sources, from)
  refuse(session, await checkRestore(session, likelyData))
  const users = await announceUsers(
    situation,
    restorationOf(record),
    await expectedDataLocation(situation, likelyData, from),
  )
  const knownSource =
    sources.find(({ data }) => data === likelyData) ?? (from === undefined ? surelyNewest(sources) : undefined)
  // Older data brings back locks (keys with a short lease) that clients have released since. If the source is known
  // already, decide on them and warn before the question.
  const earlyLockDecision =
    knownSource && isOlderData(knownSource, sources, search)
      ? await settleLocks(situation, knownSource.data, timeOfData(knownSource))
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
  await confirmDeadHosts(situation, situation.named, record.finish)
  // A resumed run does not ask again, unless its record came from the hosts: then this user has not been asked yet.
  if (situation.earlier === undefined || situation.beforeRestore.wasClaimed === true)
    await askToEndCluster(situation, from)
  return async () => {
    // The chosen side may still serve clients. Before stopping it, wait for the hosts that have not answered yet: if
    // one does, the command begins again, and the stop would have been in vain.
    if (search.side) await situation.beforeRestore.silence.waitOut()
    await updateOlderPki(situation)
    const { chosen, compared, ...taken } = await takeNewest(session, sources, search, likelyData)
    const locks = await decideRecoveryLocks(situation, chosen, compared, earlyLockDecision)
    return { ...taken, ...users, ...locks, raise: await readRevisionRaise(situation, taken.source.revision) }
  }
}

/**
 * Whether the source may lack some of the cluster's last writes. The newest survivor and a chosen side have them all.
 */
function isOlderData(
  source: SourceCandidate,
  all: readonly SourceCandidate[],
  { side }: SourceSearch,
): source is SourceCandidate & { data: Data } {
  return side === undefined && source.data !== undefined && !isPresentData(source, all)
}

/**
 * Decides what becomes of the clients' locks in the chosen data. Those of a chosen side stay under new leases, those of
 * the newest survivor stay as they are, and those of older data are checked one by one.
 */
async function decideRecoveryLocks(
  situation: Recovery,
  chosen: SourceCandidate & { data: Data },
  all: readonly SourceCandidate[],
  earlyLockDecision: LockDecision | undefined,
): Promise<LockDecision['recorded']> {
  if (situation.search.side) return renewLocks(situation, chosen.data)
  if (isPresentData(chosen, all)) return { locks: undefined, hasPatroni: undefined, vaultWaitS: undefined }
  return recordLocks(situation, await settleLocks(situation, chosen.data, timeOfData(chosen), earlyLockDecision))
}

async function listSources({ session, search }: Recovery): Promise<SourceCandidate[]> {
  const [sources, keyCounts] = await Promise.all([findSources(session, search), countKeys(session, search.observed)])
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

async function askToEndCluster(
  { session: { cluster, ask }, observed }: Situation,
  from: string | undefined,
): Promise<void> {
  const data = from === undefined ? 'the newest data' : `the data of ${from}`
  const v2 = v2Sentence(v2KeysOf(observed))
  const question = `recover ends the cluster ${cluster.name} and forms a new one on ${namesOf(cluster.nodes).join(', ')} with ${data}. The last writes may be missing. Lost hosts leave the inventory. The old data is renamed, not deleted.${v2 === undefined ? '' : ` Also, ${v2}.`}`
  if (!(await ask.typed(question, cluster.name, '--yes'))) throw notConfirmed()
}
