import { DeployError, exitCode, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { spanText, timeText } from '#etcd/moment.ts'
import { reachFrom, timeOfEnd } from '#features/journal/api.ts'
import { atRevision, findPast, sourceText, type Past } from '#features/past/api.ts'
import { readLog, usualRevisions } from '../log/read.ts'
import type { KeySearch, Target } from '../selection.ts'
import { deletionsIn, namespaceEvents, type NamespaceEvent } from './deletions.ts'
import { keyAt } from './layout.ts'
import { mistypedAdvice } from './mistyped.ts'
import { storedObject } from './stored.ts'

export async function findTarget(search: KeySearch, target: Target): Promise<Past> {
  if (target.kind === 'deletion') return beforeDeletion(search, target.namespace)
  const past = await findPast(search, target)
  if (target.kind !== 'from' || target.revision !== undefined) return past
  const revision = beforeMarkIn(past)
  return revision === undefined ? past : findPast(search, { ...target, revision })
}

/** Kubernetes would delete each restored object again. */
export async function refuseTerminating(search: KeySearch, namespace: string): Promise<void> {
  if ((await presentState(search, namespace)) !== 'terminating') return
  const revision = await revisionBeforeMark(search, namespace, search.member.revision)
  throw refusedError({
    code: 'namespace-terminating',
    message: `the namespace ${namespace} is still terminating, so Kubernetes would delete the restored objects again`,
    next: [
      `wait until it is gone, then run the same command again; kubectl describe namespace ${namespace} shows what is left`,
      ...(revision === undefined || search.session.cluster.backup?.journalS !== undefined
        ? []
        : [
            `a compaction may delete its history meanwhile, so save it now: ${suggest`snapshot save before.db`}`,
            `then you can restore it at any time: ${suggest`keys restore ${search.args} --from before.db --revision ${revision}`}`,
          ]),
    ],
  })
}

export async function refuseMarked(search: KeySearch, namespace: string, past: Past): Promise<void> {
  if (pastState(search, namespace, past) !== 'terminating') return
  throw refusedError({
    code: 'namespace-terminating',
    message: `the deletion of the namespace ${namespace} had already begun at ${sourceText(past.source)}`,
    next: await earlierMomentText(search, namespace, past.source.revision),
  })
}

/** The advice for a revision in the middle of the deletion of a namespace. */
export async function earlierMomentText(search: KeySearch, namespace: string, during: number): Promise<string> {
  const revision = await revisionBeforeMark(search, namespace, during)
  if (revision === undefined) return 'choose an earlier moment'
  return `take the revision before its mark: ${suggest`keys restore ${search.args} --revision ${revision}`}`
}

async function beforeDeletion(search: KeySearch, namespace: string): Promise<Past> {
  const { session, member } = search
  const state = await presentState(search, namespace)
  if (state === 'active' || state === 'encrypted') throw await existsError(search, namespace)
  let [upTo, spans] = [Infinity, 0]
  let advice: string | undefined
  for await (const { events, ofAll, unknownTo } of searchBack(search, namespace, member.revision)) {
    advice = events.length === 0 ? await mistypedAdvice(search, namespace, ofAll) : undefined
    if (spans++ === 0 && events.length === 0)
      session.emit({
        type: 'note',
        message: `no recent change is of the namespace ${namespace}, so all older data is searched; ${advice ?? checkName}`,
        lines: [],
      })
    // The namespace is gone, so its latest deletion is among the unknown revisions.
    if (events.at(-1)?.state === 'active') break
    const [latest, ...earlier] = deletionsIn(events).toReversed()
    if (latest === undefined || latest.revision > upTo) continue
    upTo = latest.revision - 1
    const past = await atRevision(search, upTo)
    if (past === undefined) break
    if (!isActive(search, namespace, past)) continue
    const lines = earlier
      .slice(0, 10)
      .map((each) => `  it was also deleted at ${whenText(each)}; for that, add --revision ${each.revision - 1}`)
    if (unknownTo > latest.revision)
      lines.push(`  some revisions up to ${unknownTo} are compacted, so a later deletion would be unknown`)
    session.emit({
      type: 'note',
      message: `the deletion of the namespace ${namespace} began at ${whenText(latest)}`,
      lines,
    })
    return past
  }
  return lastSaved(search, namespace, upTo, advice)
}

const checkName = "check the name, and add kube-apiserver's --etcd-prefix if it has one"

/** Tries each backup, the newest first, with as much of the journal as continues it. */
async function lastSaved(search: KeySearch, namespace: string, upTo: number, advice = checkName): Promise<Past> {
  const timeline = await search.member.timeline()
  const tried = new Set<number>()
  for (const { backups, journal } of timeline.line)
    for (const backup of backups) {
      const revision = reachFrom(journal.spans, backup.revision)
      if (revision > upTo || tried.has(revision)) continue
      tried.add(revision)
      const past = await atRevision(search, revision)
      if (past === undefined) continue
      if (!isActive(search, namespace, past)) {
        const beforeMark = beforeMarkIn(past)
        const exact = beforeMark === undefined ? undefined : await atRevision(search, beforeMark)
        if (exact === undefined) continue
        const message = `the deletion is in the history of the backup ${backup.name}, which is ${spanText(Date.now() - Date.parse(backup.time))} old`
        search.session.emit({ type: 'note', message, lines: [] })
        return exact
      }
      const timeMs = timeOfEnd(journal.segments, revision) ?? Date.parse(backup.time)
      search.session.emit({
        type: 'warning',
        code: 'namespace-from-backup',
        message: `the state just before the deletion is compacted, so this is ${sourceText(past.source)}: it is ${spanText(Date.now() - timeMs)} old (${timeText(timeMs)}), and lacks later changes${timeline.doubt}`,
      })
      return past
    }
  throw new DeployError({
    code: 'namespace-not-found',
    message: `neither etcd's history nor a backup or the journal has the namespace ${namespace} before a deletion${timeline.doubt}`,
    next: [advice, 'if you have a snapshot, add --from FILE'],
  })
}

/** A snapshot that was saved soon after the deletion still has the state before it. */
function beforeMarkIn({ spool }: Past): number | undefined {
  const { trace = [] } = spool.index
  const active = trace.findLastIndex((version) => stateOf(spool.value(version)) === 'active')
  const mark = active === -1 ? undefined : trace[active + 1]
  return mark && mark.modRevision - 1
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
  events: NamespaceEvent[]
  /** The events of all namespaces. */
  ofAll: NamespaceEvent[]
  /** The last revision that no source has. */
  unknownTo: number
}

/** Reads ever longer and earlier spans. After each, yields all that it has found so far. */
async function* searchBack(search: KeySearch, namespace: string, newest: number): AsyncGenerator<Searched, undefined> {
  const timeline = await search.member.timeline()
  const ofAll: NamespaceEvent[] = []
  let unknownTo = 0
  for (let [to, count] = [newest, usualRevisions]; to > 1; count *= 2) {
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

function isActive(search: KeySearch, namespace: string, past: Past): boolean {
  const state = pastState(search, namespace, past)
  if (state !== 'encrypted') return state === 'active'
  throw momentNeeded(search, `the namespace ${namespace} is encrypted with its mark for deletion`, [])
}

function pastState({ root }: KeySearch, namespace: string, { spool }: Past): State {
  return stateOf(spool.valueOfKey(keyAt(root, `namespaces/${namespace}`)))
}

async function presentState({ root, member }: KeySearch, namespace: string): Promise<State> {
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
