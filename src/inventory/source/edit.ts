import type { File, ObjectExpression } from '@babel/types'

import { pathText } from '../mistakes/describe.ts'
import type { Edited } from './file-edit.ts'
import { valueOf, whereWritten, type Key, type Literal, type WrittenValue } from './find-value.ts'
import { insertInto, put, quoteOf, spelled, type Entries, type Splice, type Value } from './insert.ts'
import { span, syntaxOf, usesOf } from './syntax.ts'

/** One value to replace or add in the inventory's file. */
export interface InventoryEdit {
  /** Keys from the inventory's top: `['nodes', 'node2', 'client', 'advertise', 0]`. */
  path: readonly Key[]
  /** The current value. Absent if the key is new. */
  from?: string | number
  to: Value
}

export type { Edited }

/**
 * Replaces and inserts literals in the source code of an inventory. Every other byte stays the same. If any value
 * cannot be edited safely, typically because code computes it, nothing is edited: the result has the kind `computed`
 * and the reason.
 */
export function editInventory(source: string, edits: readonly InventoryEdit[]): Edited {
  const syntax = syntaxOf(source)
  if ('why' in syntax) return { kind: 'computed', why: syntax.why }
  const { file } = syntax
  const locatedEdits: LocatedEdit[] = []
  for (const edit of distinct(edits)) {
    const written = whereWritten(file, edit.path)
    const why = written.kind === 'computed' ? written.why : mismatch(edit, written)
    if (written.kind === 'computed' || why !== undefined) return { kind: 'computed', why: why ?? '' }
    locatedEdits.push({ edit, written })
  }
  for (const located of locatedEdits) {
    const why = sharedProblem(file, located, locatedEdits)
    if (why !== undefined) return { kind: 'computed', why }
  }
  return { kind: 'edited', text: spliced(source, splicesOf(source, file, locatedEdits)) }
}

/** Formats a value of the inventory for a message. */
export function inventoryValueText(value: Value): string {
  return typeof value === 'string' ? `'${value}'` : String(value)
}

/**
 * An edit with its place in the syntax tree: the `literal` to replace, or the `object` that is `missing` the keys
 * `rest`.
 */
interface LocatedEdit {
  edit: InventoryEdit
  written: Exclude<WrittenValue, { kind: 'computed' }>
}

function distinct(edits: readonly InventoryEdit[]): InventoryEdit[] {
  return [...new Map(edits.map((edit) => [JSON.stringify([edit.path, edit.to]), edit])).values()]
}

/** Returns why the source does not have the value that the edit expects, or undefined if it does. */
function mismatch({ path, from }: InventoryEdit, written: LocatedEdit['written']): string | undefined {
  const name = pathText(path)
  if (written.kind === 'missing') return from === undefined ? undefined : `${name} is not set there`
  const value = valueOf(written.literal)
  if (value === from) return undefined
  return from === undefined
    ? `${name} is already set to ${inventoryValueText(value)}`
    : `${name} is ${inventoryValueText(value)} there, not ${inventoryValueText(from)}`
}

/** A constant with several uses can only be edited if all of them change to the same value. */
function sharedProblem(
  file: File,
  { edit, written }: LocatedEdit,
  locatedEdits: readonly LocatedEdit[],
): string | undefined {
  const editsOfSameValue = locatedEdits.filter((other) => isSamePlace(other.written, written))
  const name = pathText(edit.path)
  const conflicting = editsOfSameValue.find(({ edit: { to } }) => to !== edit.to)
  if (conflicting !== undefined)
    return `${name} and ${pathText(conflicting.edit.path)} come from the same constant, so they cannot differ`
  // `through` names the constants that lead to the value. Each use of one multiplies the places that get the value: if
  // `ip` is used only in `peer`, and `peer` in three nodes, editing `ip` changes three places, so three edits must ask
  // for it.
  const uses = written.through.map((constant) => ({ constant, count: usesOf(file, constant) }))
  const useCount = uses.reduce((product, { count }) => product * count, 1)
  if (editsOfSameValue.length >= useCount) return undefined
  const shared = uses.find(({ count }) => count > 1)?.constant
  return `${name} comes from the constant ${shared}, which the file also uses elsewhere`
}

function isSamePlace(a: LocatedEdit['written'], b: LocatedEdit['written']): boolean {
  if (a.kind === 'literal') return b.kind === 'literal' && a.literal === b.literal
  return b.kind === 'missing' && a.object === b.object && pathText(a.rest) === pathText(b.rest)
}

function splicesOf(source: string, file: File, locatedEdits: readonly LocatedEdit[]): Splice[] {
  const literals = new Map<Literal, Value>()
  const objects = new Map<ObjectExpression, Entries>()
  for (const { edit, written } of locatedEdits) {
    if (written.kind === 'literal') literals.set(written.literal, edit.to)
    else objects.set(written.object, put(objects.get(written.object) ?? new Map(), written.rest, edit.to))
  }
  return [
    ...[...literals].map(([literal, to]) => ({
      ...span(literal),
      text: spelled(to, ownQuote(source, literal) ?? quoteOf(source, file)),
    })),
    ...[...objects].flatMap(([object, entries]) => insertInto(source, file, object, entries)),
  ]
}

function ownQuote(source: string, literal: Literal): string | undefined {
  return literal.type === 'NumericLiteral' ? undefined : source[span(literal).start]
}

/** Applies replacements of ranges to the source. The ranges must not overlap. */
export function spliced(source: string, splices: readonly Splice[]): string {
  let text = ''
  let copiedUpTo = 0
  for (const splice of splices.toSorted((a, b) => a.start - b.start)) {
    text += source.slice(copiedUpTo, splice.start) + splice.text
    copiedUpTo = splice.end
  }
  return text + source.slice(copiedUpTo)
}
