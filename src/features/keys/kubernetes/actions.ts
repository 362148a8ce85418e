import type { KeyEvent } from '#etcd/kv/model.ts'
import type { TimeMark } from '#etcd/moment.ts'
import { addTimeMark } from './clock.ts'
import type { Item } from './items.ts'
import { objectLocation } from './layout.ts'
import { causesOf, idsOf, isRoutine, recordedRelease } from './links.ts'
import { encryptionOf, isMarked, storedObject } from './stored.ts'

/**
 * The deletion of one Kubernetes object. If the object is first marked for deletion (by `deletionTimestamp`, or by
 * Helm's status `uninstalling`), the deletion begins at that mark.
 */
export interface Deletion extends Item {
  /** kube-apiserver's `--etcd-prefix`, such as `/registry/`. */
  root: string
  /** The revision at which the deletion began. */
  revision: number
  /** The revision of its creation, or 0 if that is unknown. */
  createdAt: number
  /** The revision at which the key was deleted. Undefined as long as the object is Terminating. */
  goneAt?: number
  /** The revision from which the key has an unmarked object again. */
  backAt?: number
  /**
   * Only for an encrypted release Secret of Helm: the revisions of its writes after the installation. One of them is
   * the mark.
   */
  writes: readonly number[]
}

/** The deletions that one user action has caused, such as `kubectl delete namespace` or `helm uninstall`. */
export interface Action {
  root: string
  /** The revision of its first deletion. */
  from: number
  /**
   * The revision of the last deletion that is no consequence of an earlier one. A restore finds the consequences
   * itself.
   */
  until: number
  /** In the order in which they began. */
  deletions: [Deletion, ...Deletion[]]
}

/** What the last write of a key has shown. A delete event has no value, so this is remembered for it. */
type LastWrite = Pick<Deletion, 'object' | 'createdAt' | 'writes'>

/**
 * Reads etcd's events in order, and collects the deletions of Kubernetes objects. etcd records no times, so it also
 * collects the timestamps in the objects, which tell when a revision was written. It keeps no values.
 */
export class History {
  /** Pairs of a revision and its time. They have nothing to do with marks for deletion. */
  readonly marks: TimeMark[] = []
  /** Possible values of kube-apiserver's `--etcd-prefix`: the user's, and those derived from the keys of namespaces. */
  readonly #roots: Set<string>
  /** The roots below which a value of Kubernetes was written. Other programs may use the same prefix. */
  readonly #rootsInUse = new Set<string>()
  readonly #deletions: Deletion[] = []
  readonly #lastWrites = new Map<string, LastWrite>()
  /** The latest deletion of each key. */
  readonly #latest = new Map<string, Deletion>()

  constructor(root: string) {
    this.#roots = new Set([root])
  }

  /** In the order in which they began. */
  get deletions(): Deletion[] {
    return this.#deletions.filter(({ root }) => this.#rootsInUse.has(root))
  }

  /** True if Kubernetes has its keys below this prefix. */
  covers(prefix: string): boolean {
    return [...this.#rootsInUse].some((root) => prefix.startsWith(root))
  }

  add(event: KeyEvent): void {
    // Keys with a lease, such as Events, expire by themselves.
    if (event.lease !== 0n) return
    const name = event.key.toString('latin1')
    const object = storedObject(event.value)
    const revision = event.modRevision
    addTimeMark(this.marks, event, object)
    if (object?.kind === 'Namespace' && name.endsWith(`/namespaces/${object.name}`))
      this.#roots.add(name.slice(0, -`namespaces/${object.name}`.length))
    if (object !== undefined) for (const root of this.#roots) if (name.startsWith(root)) this.#rootsInUse.add(root)
    const latest = this.#latest.get(name)
    // The key's latest deletion, unless the object has come back since then.
    const ongoing = latest?.backAt === undefined ? latest : undefined
    if (event.type === 'delete') {
      const deletion = ongoing ?? this.#begin(name, revision, this.#lastWrites.get(name))
      if (deletion !== undefined) deletion.goneAt = revision
      this.#lastWrites.delete(name)
    } else if (isMarked(object)) {
      const deletion = ongoing ?? this.#begin(name, revision, { object, createdAt: event.createRevision, writes: [] })
      // With `--keep-history`, Helm ends an uninstall with this status, and keeps the Secret.
      if (deletion !== undefined && object?.releaseStatus === 'uninstalled') deletion.goneAt = revision
    } else {
      if (ongoing !== undefined) ongoing.backAt = revision
      // Neither readable nor encrypted: the value belongs to another program.
      if (object === undefined && encryptionOf(event.value) === '') return
      // Helm writes a release Secret twice while it installs the release, so only later writes can be the mark.
      const mayBeMark = object === undefined && event.version > 2 && name.includes('/sh.helm.release.')
      const writes = mayBeMark ? [...(this.#lastWrites.get(name)?.writes ?? []), revision] : []
      this.#lastWrites.set(name, { object, createdAt: event.createRevision, writes })
    }
  }

  #begin(
    name: string,
    revision: number,
    lastWrite: LastWrite = { object: undefined, createdAt: 0, writes: [] },
  ): Deletion | undefined {
    const key = Buffer.from(name, 'latin1')
    for (const root of this.#roots) {
      const location = objectLocation(root, key)
      if (location === undefined || location.resource === 'events') continue
      const deletion = { ...location, ...lastWrite, key, encryption: '', root, revision }
      this.#deletions.push(deletion)
      this.#latest.set(name, deletion)
      return deletion
    }
    return undefined
  }
}

/** Tells whether much time has passed between two revisions. */
export type IsPause = (from: number, to: number) => boolean

/**
 * Groups deletions into the user actions behind them. A deletion joins the action that has caused it, for example by
 * deleting its owner or namespace. Without such a cause, it joins the previous action if it follows without a pause,
 * and otherwise begins a new one.
 */
export function actionsIn(deletions: readonly Deletion[], isPause: IsPause): Action[] {
  const actions: Action[] = []
  // The deletions so far that can cause later ones, by root and by the IDs through which objects depend on them.
  const causes = new Map<string, { deletion: Deletion; action: Action }>()
  let lastRevision = 0
  for (const deletion of withHiddenMarks(deletions, isPause)) {
    const { root, revision } = deletion
    const lastAction = actions.at(-1)
    const followsLastAction =
      lastAction?.root === root && (awaitsHooks(lastAction, revision) || !isPause(lastRevision, revision))
    const causeOf = (id: string) => {
      const cause = causes.get(root + id)
      return cause && isInForce(cause.deletion, revision) ? cause : undefined
    }
    const cause = causesOf(deletion).map(causeOf).find(Boolean)
    // A deletion that controllers do routinely never begins an action. If encryption hides its owner, it joins the
    // action that it follows.
    let action = cause?.action
    if (isRoutine(deletion)) action ??= followsLastAction && deletion.object === undefined ? lastAction : undefined
    // The user has deleted this object directly, so it begins or extends an action. Helm's deletions count as direct
    // too: it deletes one object after the other, and the history may not show that the next one is of its release.
    else if (
      cause === undefined ||
      (followsLastAction && action === lastAction && recordedRelease(cause.deletion) !== undefined)
    ) {
      lastRevision = revision
      if (followsLastAction) lastAction.until = revision
      else actions.push({ root, from: revision, until: revision, deletions: [deletion] })
      action = actions.at(-1)
    }
    if (action === undefined) continue
    if (action.deletions[0] !== deletion) action.deletions.push(deletion)
    // If the key was not deleted at once, the deletion began with a mark. For a Helm release, that means an uninstall.
    for (const id of idsOf(deletion, deletion.goneAt !== revision))
      if (causeOf(id) === undefined) causes.set(root + id, { deletion, action })
  }
  return actions
}

/**
 * Sets the start of each encrypted Helm uninstall. Encryption hides Helm's mark, so take the first write to the release
 * Secret that a deletion follows without a pause.
 */
function withHiddenMarks(deletions: readonly Deletion[], isPause: IsPause): Deletion[] {
  const isFollowed = (write: number): boolean =>
    !isPause(write, deletions.find((each) => each.revision > write && !isRoutine(each))?.revision ?? Infinity)
  return deletions
    .map((deletion) => ({ ...deletion, revision: deletion.writes.find(isFollowed) ?? deletion.revision }))
    .toSorted((a, b) => a.revision - b.revision)
}

/** Whether a Helm uninstall may still run the chart's hooks, which it does between its mark and its first deletion. */
function awaitsHooks({ from, deletions: [first, ...others] }: Action, revision: number): boolean {
  if (first.object?.releaseStatus !== 'uninstalling' || (first.goneAt ?? 0) < revision) return false
  return others.every(({ createdAt }) => createdAt > from)
}

/** Whether a deletion can still cause others at `revision`: until its object is back, or Helm's uninstall has ended. */
function isInForce(deletion: Deletion, revision: number): boolean {
  const end = recordedRelease(deletion) === undefined ? deletion.backAt : (deletion.goneAt ?? deletion.backAt)
  return revision <= (end ?? Infinity)
}
