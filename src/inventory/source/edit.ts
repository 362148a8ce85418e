import type { File, ObjectExpression } from '@babel/types'

import { pathText } from '../mistakes/describe.ts'
import type { Edited } from './file-edit.ts'
import { valueOf, whereWritten, type Key, type Literal, type Written } from './find-value.ts'
import { insertInto, put, quoteOf, spelled, type Entries, type Splice, type Value } from './insert.ts'
import { span, syntaxOf, usesOf } from './syntax.ts'

export interface InventoryEdit {
  /** Keys from the inventory's top: `['nodes', 'node2', 'client', 'advertise', 0]`. */
  path: readonly Key[]
  /** The current value. Absent if the key is new. */
  from?: string | number
  to: Value
}

export type { Edited }

/** Replaces and inserts literals in the source of an inventory. Every other byte stays the same. */
export function editInventory(source: string, edits: readonly InventoryEdit[]): Edited {
  const syntax = syntaxOf(source)
  if ('why' in syntax) return { kind: 'computed', why: syntax.why }
  const { file } = syntax
  const spots: Spot[] = []
  for (const edit of distinct(edits)) {
    const written = whereWritten(file, edit.path)
    const why = written.kind === 'computed' ? written.why : mismatch(edit, written)
    if (written.kind === 'computed' || why !== undefined) return { kind: 'computed', why: why ?? '' }
    spots.push({ edit, written })
  }
  for (const spot of spots) {
    const why = sharedProblem(file, spot, spots)
    if (why !== undefined) return { kind: 'computed', why }
  }
  return { kind: 'edited', text: spliced(source, splicesOf(source, file, spots)) }
}

/** Formats a value of the inventory for a message. */
export function shown(value: Value): string {
  return typeof value === 'string' ? `'${value}'` : String(value)
}

interface Spot {
  edit: InventoryEdit
  written: Exclude<Written, { kind: 'computed' }>
}

function distinct(edits: readonly InventoryEdit[]): InventoryEdit[] {
  return [...new Map(edits.map((edit) => [JSON.stringify([edit.path, edit.to]), edit])).values()]
}

function mismatch({ path, from }: InventoryEdit, written: Spot['written']): string | undefined {
  const name = pathText(path)
  if (written.kind === 'missing') return from === undefined ? undefined : `${name} is not set there`
  const value = valueOf(written.literal)
  if (value === from) return undefined
  return from === undefined
    ? `${name} is already set to ${shown(value)}`
    : `${name} is ${shown(value)} there, not ${shown(from)}`
}

/** A constant with several uses can only be edited if all of them change to the same value. */
function sharedProblem(file: File, { edit, written }: Spot, spots: readonly Spot[]): string | undefined {
  const sameSpot = spots.filter((other) => isSame(other.written, written))
  const name = pathText(edit.path)
  const other = sameSpot.find(({ edit: { to } }) => to !== edit.to)
  if (other !== undefined)
    return `${name} and ${pathText(other.edit.path)} come from the same constant, so they cannot differ`
  const uses = written.through.map((constant) => ({ constant, count: usesOf(file, constant) }))
  const ways = uses.reduce((product, { count }) => product * count, 1)
  if (sameSpot.length >= ways) return undefined
  const shared = uses.find(({ count }) => count > 1)?.constant
  return `${name} comes from the constant ${shared}, which the file also uses elsewhere`
}

function isSame(a: Spot['written'], b: Spot['written']): boolean {
  if (a.kind === 'literal') return b.kind === 'literal' && a.literal === b.literal
  return b.kind === 'missing' && a.object === b.object && pathText(a.rest) === pathText(b.rest)
}

function splicesOf(source: string, file: File, spots: readonly Spot[]): Splice[] {
  const literals = new Map<Literal, Value>()
  const objects = new Map<ObjectExpression, Entries>()
  for (const { edit, written } of spots) {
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

export function spliced(source: string, splices: readonly Splice[]): string {
  let text = ''
  let done = 0
  for (const splice of splices.toSorted((a, b) => a.start - b.start)) {
    text += source.slice(done, splice.start) + splice.text
    done = splice.end
  }
  return text + source.slice(done)
}
