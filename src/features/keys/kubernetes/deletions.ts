import type { KeyEvent } from '#etcd/kv/model.ts'
import { storedObject } from './stored.ts'

/** A change of the key of a namespace. */
export interface NamespaceEvent {
  root: string
  namespace: string
  revision: number
  /** Kubernetes first marks a namespace, then empties it, and deletes its key last. */
  state: 'active' | 'marked' | 'emptying' | 'deleted'
  markedMs: number | undefined
}

export function namespaceEvents(events: readonly KeyEvent[]): NamespaceEvent[] {
  return events.flatMap(({ type, key, value, modRevision: revision }): NamespaceEvent[] => {
    const [, root, namespace] = /^(.*\/)namespaces\/([a-z\d][a-z\d-]{0,62})$/s.exec(key.toString('latin1')) ?? []
    if (root === undefined || namespace === undefined) return []
    if (type === 'delete') return [{ root, namespace, revision, state: 'deleted', markedMs: undefined }]
    const { markedMs, hasConditions } = storedObject(value) ?? {}
    // The value is encrypted, or is no Namespace.
    if (hasConditions === undefined) return []
    const state = markedMs === undefined ? 'active' : hasConditions ? 'emptying' : 'marked'
    return [{ root, namespace, revision, state, markedMs }]
  })
}

/**
 * Returns the first known event of each deletion of a namespace. Usually that event marks the namespace for deletion,
 * unless a client has deleted the key directly or the event is compacted.
 */
export function deletionsIn(events: readonly NamespaceEvent[]): NamespaceEvent[] {
  const marks = new Map<string, number | undefined>()
  return events.filter(({ root, namespace, state, markedMs }) => {
    const earlierMs = marks.get(root + namespace)
    marks.set(root + namespace, markedMs)
    // Keep a new mark, and the deletion of a key for which no mark was seen.
    return state === 'deleted' ? earlierMs === undefined : state !== 'active' && markedMs !== earlierMs
  })
}
