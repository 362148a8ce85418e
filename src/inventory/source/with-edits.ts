import { schema } from '../schema.ts'
import type { InventoryEdit } from './edit.ts'
import type { Key } from './find-value.ts'

type Values = Record<Key, unknown>

/** Applies edits to the exported inventory itself, so it also works for values that its source computes. */
export function withEdits(raw: unknown, edits: readonly InventoryEdit[], removed: readonly Key[][] = []): unknown {
  const inventory = structuredClone(schema.parse(raw))
  for (const { path, to } of [...removed.map((each) => ({ path: each, to: undefined })), ...edits]) {
    const keys = [...path]
    const last = keys.pop()
    if (last === undefined) continue
    let parent = inventory as unknown as Values
    for (const [index, key] of keys.entries()) {
      parent[key] ??= typeof (keys[index + 1] ?? last) === 'number' ? [] : {}
      parent = parent[key] as Values
    }
    if (to === undefined) delete parent[last]
    else parent[last] = to
  }
  return inventory
}
