import type { File, Node } from '@babel/types'

import { pathText } from '../mistakes/describe.ts'
import { behindComments, commaBehind, lastCommentIn, lineBreakBefore } from './between.ts'
import { spliced, type Edited } from './edit.ts'
import { propertyWritten, type Key } from './find-value.ts'
import type { Splice } from './insert.ts'
import { span, syntaxOf, usesOf } from './syntax.ts'

/**
 * Removes an entry from the source of an inventory, with its comma and the comments after it on its line. A comment
 * above it stays, as it may belong to the following lines. tryInventory() finds out whether the key is still set
 * elsewhere.
 */
export function removeFromSource(source: string, path: readonly Key[]): Edited {
  const syntax = syntaxOf(source)
  if ('why' in syntax) return { kind: 'computed', why: syntax.why }
  const { file } = syntax
  const located = propertyWritten(file, path)
  if ('why' in located) return { kind: 'computed', why: located.why }
  const shared = located.through.find((constant) => usesOf(file, constant) > 1)
  if (shared !== undefined) {
    const why = `${pathText(path)} is in the constant ${shared}, which the file also uses elsewhere`
    return { kind: 'computed', why }
  }
  return { kind: 'edited', text: spliced(source, cuts(source, file, located)) }
}

function cuts(source: string, file: File, { entries, at }: { entries: readonly Node[]; at: number }): Splice[] {
  const before = entries[at - 1]
  const property = entries[at]
  if (property === undefined) return []
  const { start, end } = span(property)
  const comma = commaBehind(source, file, end)
  if (comma !== undefined) return [deletion(source, file, start, comma)]
  const tail = behindComments(source, file, end, 'CommentBlock')
  const commaBefore = before && commaBehind(source, file, span(before).end)
  if (commaBefore === undefined) return [deletion(source, file, start, tail)]
  // This is the last property and has no comma, so the one before it loses its comma.
  const separator = { start: commaBefore - 1, end: commaBefore, text: '' }
  if (lineBreakBefore(source, start) !== undefined) return [separator, deletion(source, file, start, tail)]
  const beginsLine =
    lineBreakBefore(source, separator.start) !== undefined && source.slice(commaBefore, start).trim() === ''
  if (beginsLine) return [deletion(source, file, separator.start, tail)]
  return [separator, { start: lastCommentIn(file, commaBefore, start) ?? commaBefore, end: tail, text: '' }]
}

/** Cuts whole lines if nothing else is on them, else also the blanks on one side. */
function deletion(source: string, file: File, start: number, end: number): Splice {
  const beginsLine = lineBreakBefore(source, start) !== undefined
  const lineBreak = /^[ \t]*\r?\n/
  const behind = behindComments(source, file, end)
  const rest = lineBreak.exec(source.slice(behind))?.[0]
  if (beginsLine && rest !== undefined)
    return { start: source.lastIndexOf('\n', start - 1) + 1, end: behind + rest.length, text: '' }
  if (!beginsLine && lineBreak.test(source.slice(end)))
    return { start: source.slice(0, start).replace(/[ \t]+$/, '').length, end, text: '' }
  return { start, end: end + (/^[ \t]*/.exec(source.slice(end))?.[0].length ?? 0), text: '' }
}
