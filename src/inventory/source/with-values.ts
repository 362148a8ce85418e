import { randomUUID } from 'node:crypto'

import { differingPaths } from '../differing-paths.ts'
import { isJsonFile } from '../loading/json.ts'
import { valueAtPath } from '../mistakes/describe.ts'
import { editInventory, type Edited } from './edit.ts'
import { typeScriptText } from './print.ts'
import { removeFromSource } from './remove.ts'

/**
 * Edits the source of an inventory with the values `from`, so that it has the values `to`. It inserts only literals.
 */
export function withValues(file: string, source: string, from: unknown, to: unknown): Edited {
  if (isJsonFile(file)) return { kind: 'edited', text: `${JSON.stringify(to, undefined, 2)}\n` }
  return differingPaths(from, to).reduce<Edited>(
    (last, path) =>
      last.kind === 'edited'
        ? withValue(last.text, path, valueAtPath(path, from).value, valueAtPath(path, to).value)
        : last,
    { kind: 'edited', text: source },
  )
}

/** `editInventory` finds the place and the commas for one string, which is then replaced with the value. */
function withValue(source: string, path: string[], from: unknown, to: unknown): Edited {
  if (to === undefined) return removeFromSource(source, path)
  if (from !== undefined && typeof from !== 'string' && typeof from !== 'number') {
    const without = removeFromSource(source, path)
    return without.kind === 'edited' ? withValue(without.text, path, undefined, to) : without
  }
  const mark = randomUUID()
  const marked = editInventory(source, [{ path, ...(from !== undefined && { from }), to: mark }])
  if (marked.kind === 'computed') return marked
  const text = marked.text.replace(new RegExp(`^([ \\t]*)(.*).${mark}.`, 'm'), (_, indent: string, before: string) => {
    return indent + before + typeScriptText(to, indent).replaceAll('\n', source.includes('\r\n') ? '\r\n' : '\n')
  })
  return { kind: 'edited', text }
}
