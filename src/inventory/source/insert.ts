import type { File, ObjectExpression, ObjectProperty } from '@babel/types'

import { behindComments, commaBehind, lineBreakBefore } from './between.ts'
import type { Key } from './find-value.ts'
import { nodesIn, span } from './syntax.ts'

/** Replaces the source between two offsets with `text`. Equal offsets insert it. */
export interface Splice {
  start: number
  end: number
  text: string
}

export type Value = string | number | boolean

/** The entries to insert into an object: values, records and lists. */
export type Entries = Map<Key, Value | Entries>

/** Sets the value at a path in `entries`, and creates the records on the way. */
export function put(entries: Entries, [key = '', ...rest]: readonly Key[], value: Value): Entries {
  const within = entries.get(key)
  return entries.set(key, rest.length === 0 ? value : put(within instanceof Map ? within : new Map(), rest, value))
}

/**
 * Returns the edits that add entries at the end of an object literal in the inventory's source code, in the style of
 * that object. `file` is the syntax tree of `source`.
 */
export function insertInto(source: string, file: File, object: ObjectExpression, entries: Entries): Splice[] {
  const style = styleOf(source, file, object)
  const parts = [...entries].map((entry) => entryText(entry, style))
  const last = object.properties.at(-1)
  if (last === undefined) return [intoEmpty(source, object, parts)]
  const lastEnd = span(last).end
  const comma = commaBehind(source, file, lastEnd)
  const breakAndIndent = lineBreakBefore(source, span(last).start)
  // If the last property shares its line with other code, continue that line. Otherwise add one line for each entry.
  if (breakAndIndent === undefined) {
    const position = behindComments(source, file, comma ?? lastEnd, 'CommentBlock')
    const [before, after] = comma === undefined ? [`,${style.gap}`, ''] : [style.gap, ',']
    return [{ start: position, end: position, text: before + parts.join(`,${style.gap}`) + after }]
  }
  const position = lineEnd(source, behindComments(source, file, comma ?? lastEnd))
  const lines = breakAndIndent + parts.join(`,${breakAndIndent}`)
  if (comma !== undefined) return [{ start: position, end: position, text: `${lines},` }]
  return [
    { start: lastEnd, end: lastEnd, text: ',' },
    { start: position, end: position, text: lines },
  ]
}

/** Writes a value as a literal, with these quotes for a string. */
export function spelled(value: Value, quote: string): string {
  if (typeof value !== 'string') return String(value)
  const escaped = value.replaceAll('\\', '\\\\').replaceAll(quote, `\\${quote}`)
  return quote + (quote === '`' ? escaped.replaceAll('${', '\\${') : escaped) + quote
}

/** Returns the quotes that the file uses most. */
export function quoteOf(source: string, file: File): string {
  const strings = nodesIn(file).filter(({ type }) => type === 'StringLiteral')
  const double = strings.filter((each) => source[span(each).start] === '"')
  return double.length * 2 > strings.length ? '"' : "'"
}

interface Style {
  quote: string
  /** Whether the object quotes keys that need no quotes, as JSON does. */
  quotesKeys: boolean
  colon: string
  /** Between entries on the same line. */
  gap: string
  /** After the opening and before the closing brace. */
  pad: string
}

function styleOf(source: string, file: File, object: ObjectExpression): Style {
  const last = object.properties.findLast((each) => each.type === 'ObjectProperty' && !each.shorthand)
  const isTight = last?.type === 'ObjectProperty' && !/\s/.test(betweenKeyAndValue(source, last))
  const gap = isTight ? '' : ' '
  const opening = source[span(object).start + 1] ?? ''
  return {
    quote: quoteOf(source, file),
    quotesKeys: last?.type === 'ObjectProperty' && last.key.type === 'StringLiteral' && /^\w+$/.test(last.key.value),
    colon: `:${gap}`,
    gap,
    pad: last === undefined || /\s/.test(opening) ? ' ' : '',
  }
}

function betweenKeyAndValue(source: string, { key, value }: ObjectProperty): string {
  return source.slice(span(key).end, span(value).start)
}

function entryText([key, value]: [Key, Value | Entries], style: Style): string {
  const name = String(key)
  const isPlain = /^[A-Za-z_$][\w$]*$/.test(name) && !style.quotesKeys
  return (isPlain ? name : spelled(name, style.quote)) + style.colon + valueText(value, style)
}

function valueText(value: Value | Entries, style: Style): string {
  if (!(value instanceof Map)) return spelled(value, style.quote)
  const isList = [...value.keys()].every((key) => typeof key === 'number')
  if (isList) return `[${[...value.values()].map((each) => valueText(each, style)).join(`,${style.gap}`)}]`
  const inner = [...value].map((entry) => entryText(entry, style)).join(`,${style.gap}`)
  return `{${style.pad}${inner}${style.pad}}`
}

function intoEmpty(source: string, object: ObjectExpression, parts: string[]): Splice {
  const { start, end } = span(object)
  const inner = source.slice(start + 1, end - 1)
  const position = { start: start + 1, end: start + 1 }
  const closingIndent = lineBreakBefore(source, end - 1)
  if (closingIndent === undefined || !inner.includes('\n'))
    return { ...position, text: ` ${parts.join(', ')}${/^\s/.test(inner) ? '' : ' '}` }
  const newLine = closingIndent + (closingIndent.includes('\t') ? '\t' : '  ')
  return { ...position, text: parts.map((part) => `${newLine}${part},`).join('') }
}

/** Returns the end of the line if only blanks follow `offset`, and otherwise `offset`. */
function lineEnd(source: string, offset: number): number {
  return offset + (/^[ \t]*(?=\r?\n)/.exec(source.slice(offset))?.[0].length ?? 0)
}
