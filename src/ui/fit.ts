import { stripVTControlCharacters } from 'node:util'

import { commandsIn } from './commands-in-text.ts'
import { widthOf } from './text.ts'

/** The number of columns that lines may use. Logs and pipes have no limit, so that a search finds a whole message. */
export function columnsOf(stream: Pick<NodeJS.WriteStream, 'isTTY' | 'columns'>): number {
  return stream.isTTY ? stream.columns : Infinity
}

/**
 * Breaks the lines of a formatted text that are wider than `columns`, and indents the continuation below the text. No
 * word is broken, and each command can still be pasted. What cannot be broken is left for the terminal to fold.
 */
export function fit(text: string, columns: number): string {
  if (columns === Infinity) return text
  return text
    .split('\n')
    .flatMap((line) => (widthOf(line) <= columns ? line : fitLine(line, columns)))
    .join('\n')
}

/** Prints lines on stderr, fitted into its terminal. */
export function printFitted(text: string): void {
  process.stderr.write(`${fit(text, columnsOf(process.stderr))}\n`)
}

/** Breaks a sentence between words, but not inside a command. */
export function wrapMessage(text: string, width: number): string[] {
  const lines: string[] = []
  let line = ''
  for (const { text: unit, isJoined } of unitsOf(text, width)) {
    const longer = line === '' || isJoined ? line + unit : `${line} ${unit}`
    if (line !== '' && widthOf(longer) > width) {
      lines.push(line)
      line = unit
    } else line = longer
  }
  return [...lines, line]
}

/** The indentation, and a mark, a number or the label of an error's field. */
const leadPattern = /^ *(?:[✖✔◼⚠!±·–] |\d+\. |next: |(?:tried|answered|next|code) {2,})?/

/** The indentation of a command or a path that is too long for its column. */
const smallIndent = '  '

function fitLine(line: string, columns: number): string[] {
  const lead = leadPattern.exec(stripVTControlCharacters(line))?.[0] ?? ''
  const styledLead = styledStart(line, lead.length)
  const indent = ' '.repeat(lead.length)
  return wrapMessage(line.slice(styledLead.length), columns - lead.length).flatMap((part, index) => {
    const start = index === 0 ? styledLead : indent
    if (widthOf(start + part) <= columns) return start + part
    const isAfterLabel = index === 0 && lead.trim() !== ''
    if (!isAfterLabel && widthOf(smallIndent + part) <= columns) return smallIndent + part
    return withBackslashes(start, part, indent, columns)
  })
}

/** Returns the beginning of a line with `count` characters, and the colour codes among them. */
function styledStart(line: string, count: number): string {
  return new RegExp(`^(?:(?:\u001b\\[[\\d;]*m)*[^]){${count}}`).exec(line)?.[0] ?? ''
}

/** Continues a suggested command on further lines, as a shell allows it between arguments. */
function withBackslashes(start: string, command: string, indent: string, columns: number): string[] {
  const [span] = commandsIn(stripVTControlCharacters(command))
  if (span?.isSuggested !== true) return [start + command]
  const [first = '', ...args] = command.match(/(?:'[^']*'|\\.|[^ ])+/g) ?? []
  const lines: string[] = []
  let line = start + first
  for (const arg of args)
    if (widthOf(`${line} ${arg} \\`) <= columns) line += ` ${arg}`
    else {
      lines.push(`${line} \\`)
      line = `${widthOf(`${indent}  ${arg} \\`) <= columns ? `${indent}  ` : smallIndent}${arg}`
    }
  return [...lines, line].every((each) => widthOf(each) <= columns) ? [...lines, line] : [start + command]
}

/** A word or a command. `isJoined`: no space precedes it, as it continues a list such as that of URLs. */
interface Unit {
  text: string
  isJoined: boolean
}

function unitsOf(text: string, width: number): Unit[] {
  const commands = commandsIn(stripVTControlCharacters(text))
  const units: Unit[] = []
  // The offset of the space before the word. Colour codes have no spaces, so they stay with their words.
  let space = -1
  for (const word of text.split(' ')) {
    const from = space
    space += stripVTControlCharacters(word).length + 1
    const command = commands.find(({ start, end }) => start < space && from < end)
    const last = units.at(-1)
    if (last !== undefined && command !== undefined && command.start < from) last.text += ` ${word}`
    else {
      const parts = command === undefined && widthOf(word) > width ? word.split(/(?<=,)/) : [word]
      units.push(...parts.map((part, index) => ({ text: part, isJoined: index > 0 })))
    }
  }
  return units
}
