import { DeployError, exitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { isInRange, isInSet, prefixRange } from '#etcd/kv/model.ts'
import { spanText, timeText } from '#etcd/moment.ts'
import { reachFrom, timeOfEnd } from '#features/journal/api.ts'
import { atRevision, findPast, pastSourceText, type Past } from '#features/past/api.ts'
import { readLog, defaultSearchedRevisions } from '../log/read.ts'
import type { KeySearch, Selection, RestoreTarget } from '../selection.ts'
import { deletionsIn, namespaceEvents, type NamespaceEvent } from './deletions.ts'
import { keyAt, namespaceName } from './layout.ts'
import { mistypedAdvice } from './mistyped.ts'
import { storedObject } from './stored.ts'

/**
 * Reads the past keys that the user wants. For `--namespace` without a moment, that is the state just before the
 * namespace was marked for deletion (got its `deletionTimestamp`). The sources are etcd's history, the backups, and the
 * journal, in which the hosts save all changes between backups.
 */
export async function findTarget(search: KeySearch, target: RestoreTarget): Promise<Past> {
  if (target.kind === 'deletion') return readBeforeDeletion(search, target.namespace)
  const past = await findPast(search, target)
  if (target.kind !== 'from' || target.revision !== undefined) return past
  // If the backup has the namespace as Terminating, go back to before its mark, within the same backup.
  const revision = beforeMarkIn(search, past)
  return revision === undefined ? past : findPast(search, { ...target, revision })
}

/** The selected namespaces that are marked for deletion now. */
export async function terminatingNamespaces(search: Selection & Pick<KeySearch, 'member'>): Promise<string[]> {
  const names: string[] = []
  const prefix = keyAt(search.root, 'namespaces/')
  if (!isInRange(search.range, prefix) && !search.prefix.toString('latin1').startsWith(`${search.root}namespaces/`))
    return []
  for await (const page of search.member.kv.pages(prefixRange(prefix)))
    for (const { key, value } of page)
      if (isInSet(search, key) && stateOf(value) === 'terminating') names.push(key.toString('latin1', prefix.length))
  return names.filter((name) => namespaceName.test(name))
}

/** Searches backwards for the last deletion of the namespace, and reads the state before it. */
async function readBeforeDeletion(search: KeySearch, namespace: string): Promise<Past> {
  const { session, member } = search
  const state = await readPresentState(search, namespace)
  if (state === 'active' || state === 'encrypted') throw await existsError(search, namespace)
  // The newest revision that can still have the namespace as active.
  let upTo = Infinity
  let spansSearched = 0
  let advice: string | undefined
  for await (const { events, ofAll, unknownTo } of searchBack(search, namespace, member.revision)) {
    advice = events.length === 0 ? await mistypedAdvice(search, namespace, ofAll) : undefined
    if (spansSearched++ === 0 && events.length === 0)
      session.emit({
        type: 'note',
        message: `no recent change is of the namespace ${namespace}, so all older data is searched; ${advice ?? checkNameAdvice}`,
        lines: [],
      })
    // The last known event shows the namespace as active, but it is deleted or marked now. So its deletion is in
    // revisions that no source has.
    if (events.at(-1)?.state === 'active') break
    const [lastDeletion, ...earlierDeletions] = deletionsIn(events).toReversed()
    if (lastDeletion === undefined || lastDeletion.revision > upTo) continue
    upTo = lastDeletion.revision - 1
    const past = await atRevision(search, upTo)
    if (past === undefined) break
    if (!isActive(search, namespace, past)) continue
    const lines = earlierDeletions
      .slice(0, 10)
      .map((each) => `  it was also deleted at ${whenText(each)}; for that, add --revision ${each.revision - 1}`)
    if (unknownTo > lastDeletion.revision)
      lines.push(`  some revisions up to ${unknownTo} are compacted, so a later deletion would be unknown`)
    session.emit({
      type: 'note',
      message: `the deletion of the namespace ${namespace} began at ${whenText(lastDeletion)}`,
      lines,
    })
    return past
  }
  return readFromLastBackup(search, namespace, upTo, advice)
}

const checkNameAdvice = "check the name, and add kube-apiserver's --etcd-prefix if it has one"

/**
 * The fallback if the state just before the deletion is lost. Takes the newest backup that has the namespace, and
 * replays the journal from there as far as it goes. Skips states after the revision `upTo`.
 */
async function readFromLastBackup(
  search: KeySearch,
  namespace: string,
  upTo: number,
  advice = checkNameAdvice,
): Promise<Past> {
  const timeline = await search.member.timeline()
  const tried = new Set<number>()
  // `lineage` has this cluster and those that it was restored from.
  for (const { backups, journal } of timeline.lineage)
    for (const backup of backups) {
      const revision = reachFrom(journal.spans, backup.revision)
      if (revision > upTo || tried.has(revision)) continue
      tried.add(revision)
      const past = await atRevision(search, revision)
      if (past === undefined) continue
      if (!isActive(search, namespace, past)) {
        const beforeMark = beforeMarkIn(search, past)
        const stateBeforeMark = beforeMark === undefined ? undefined : await atRevision(search, beforeMark)
        if (stateBeforeMark === undefined) continue
        const message = `the deletion is in the history of the backup ${backup.name}, which is ${spanText(Date.now() - Date.parse(backup.time))} old`
        search.session.emit({ type: 'note', message, lines: [] })
        return stateBeforeMark
      }
      const timeMs = timeOfEnd(journal.segments, revision) ?? Date.parse(backup.time)
      search.session.emit({
        type: 'warning',
        code: 'namespace-from-backup',
        message: `the state just before the deletion is compacted, so this is ${pastSourceText(past.source)}: it is ${spanText(Date.now() - timeMs)} old (${timeText(timeMs)}), and lacks later changes${timeline.unreadHostsText}`,
      })
      return past
    }
  throw new DeployError({
    code: 'namespace-not-found',
    message: `neither etcd's history nor a backup or the journal has the namespace ${namespace} before a deletion${timeline.unreadHostsText}`,
    next: [advice, 'if you have a snapshot, add --from FILE'],
  })
}

/** The revision before the namespace was marked, if the snapshot's own history still has it. */
function beforeMarkIn({ root, namespace }: KeySearch, { spool }: Past): number | undefined {
  const versions = namespace === undefined ? [] : spool.versions(keyAt(root, `namespaces/${namespace}`))
  const lastActiveIndex = versions.findLastIndex((version) => stateOf(spool.value(version)) === 'active')
  const markedVersion = lastActiveIndex === -1 ? undefined : versions[lastActiveIndex + 1]
  return markedVersion && markedVersion.modRevision - 1
}

async function existsError(search: KeySearch, namespace: string): Promise<DeployError> {
  const revision = await revisionBeforeMark(search, namespace, search.member.revision)
  const before = revision === undefined ? [] : [`for the state before its last deletion, add --revision ${revision}`]
  return momentNeeded(search, `the namespace ${namespace} exists`, before)
}

function momentNeeded({ args }: KeySearch, why: string, next: readonly string[]): DeployError {
  return new DeployError({
    code: 'moment-needed',
    message: `${why}, so name a moment: --at TIME, --revision N or --from BACKUP`,
    next: [...next, `to see its changes: ${suggest`keys log ${args}`}`],
    exitCode: exitCode.usage,
  })
}

/** The advice for a namespace that had no keys at the chosen moment, if its name seems wrong. */
export async function adviceOnName(search: KeySearch, namespace: string): Promise<string | undefined> {
  return mistypedAdvice(search, namespace, (await searchOnce(search, namespace, search.member.revision))?.ofAll ?? [])
}

async function revisionBeforeMark(search: KeySearch, namespace: string, to: number): Promise<number | undefined> {
  const latest = deletionsIn((await searchOnce(search, namespace, to))?.events ?? []).at(-1)
  return latest?.state === 'marked' ? latest.revision - 1 : undefined
}

/** This only serves advice, so it searches a single span, and gives up if the search fails. */
async function searchOnce(search: KeySearch, namespace: string, to: number): Promise<Searched | undefined> {
  if (to > search.member.revision) return undefined
  try {
    return (await searchBack(search, namespace, to).next()).value
  } catch (error) {
    if (search.session.signal.aborted || !(error instanceof DeployError)) throw error
    return undefined
  }
}

interface Searched {
  /** The events of the wanted namespace, the oldest first. */
  events: NamespaceEvent[]
  /** The events of all namespaces, for advice if the name is mistyped. */
  ofAll: NamespaceEvent[]
  /** The last revision that no source has, or 0 if none is missing. */
  unknownTo: number
}

/**
 * Searches the history backwards from `newest` for changes of namespaces, in spans of revisions that double in length.
 * After each span, yields all that it has found so far.
 */
async function* searchBack(search: KeySearch, namespace: string, newest: number): AsyncGenerator<Searched, undefined> {
  const timeline = await search.member.timeline()
  const ofAll: NamespaceEvent[] = []
  let unknownTo = 0
  for (let [to, count] = [newest, defaultSearchedRevisions]; to > 1; count *= 2) {
    const span = timeline.lastRevisions(count, to)
    const missing = await readLog(search, span, (all) => {
      for (const event of namespaceEvents(all)) ofAll.push(event)
    })
    unknownTo ||= missing.at(-1)?.to ?? 0
    const events = ofAll.filter((each) => each.root === search.root && each.namespace === namespace)
    yield { ofAll, events: events.toSorted((a, b) => a.revision - b.revision), unknownTo }
    to = span.from - 1
  }
  return undefined
}

type State = 'absent' | 'encrypted' | 'active' | 'terminating'

/** Throws if the namespace's value is encrypted, which hides whether it is marked. */
function isActive(search: KeySearch, namespace: string, past: Past): boolean {
  const state = pastState(search, namespace, past)
  if (state !== 'encrypted') return state === 'active'
  throw momentNeeded(search, `the namespace ${namespace} is encrypted with its mark for deletion`, [])
}

function pastState({ root }: KeySearch, namespace: string, { spool }: Past): State {
  return stateOf(spool.valueOfKey(keyAt(root, `namespaces/${namespace}`)))
}

async function readPresentState({ root, member }: KeySearch, namespace: string): Promise<State> {
  return stateOf((await member.kv.range({ key: keyAt(root, `namespaces/${namespace}`) })).kvs[0]?.value)
}

function stateOf(value: Buffer | undefined): State {
  if (value === undefined) return 'absent'
  const object = storedObject(value)
  return object === undefined ? 'encrypted' : object.markedMs === undefined ? 'active' : 'terminating'
}

function whenText({ revision, markedMs }: NamespaceEvent): string {
  return `revision ${revision}${markedMs === undefined ? '' : ` (${timeText(markedMs)})`}`
}
