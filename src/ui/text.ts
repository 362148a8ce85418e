import { stripVTControlCharacters } from 'node:util'

import { eastAsianWidth } from 'get-east-asian-width'

/**
 * Removes terminal escapes, control characters and marks that change the reading direction from a host's text, but
 * keeps newlines. With such marks, a malicious file name could look like another one.
 */
export function clean(text: string): string {
  return withoutEscapes(text)
    .replace(/\r\n?/g, '\n')
    .replace(/\t/g, '  ')
    // oxlint-disable-next-line no-control-regex
    .replace(/[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069]/g, '')
}

/**
 * Removes string sequences (such as OSC), control sequences (CSI) and short escapes, in linear time for any input.
 * Node's own function needs seconds for 64 KiB of incomplete escape sequences.
 */
function withoutEscapes(text: string): string {
  return text.replace(
    // oxlint-disable-next-line no-control-regex
    /\u001b[\]PX^_][^\u0007\u001b\u009c]*(?:\u0007|\u001b\\|\u009c)|(?:\u001b\[|\u009b)[0-?]*[ -/]*[@-~]?|\u001b[ -/]*[0-~]?/g,
    '',
  )
}

/** Like `clean`, but on one line of at most `max` columns. */
export function cleanLine(text: string, max = 500): string {
  // Split and trim, as a regular expression for the spaces around line breaks would need quadratic time.
  const lines = clean(text)
    .split('\n')
    .map((line) => line.trim())
  return truncate(lines.filter((line) => line !== '').join(' '), max)
}

/** Like `cleanLine`, for a warning or note. These must be read to their end, so the limit is much higher. */
export function remarkLine(text: string): string {
  return cleanLine(text, 5000)
}

/**
 * Cleans the steps that a message advises. They contain commands that users paste, so lines are never joined, wrapped
 * or cut. A carriage return in a host's text does not begin a new line.
 */
export function adviceLines(next: readonly string[]): string[] {
  return next.flatMap((step) => clean(step.replaceAll('\r', '')).split('\n'))
}

/** Returns the last lines, which are usually the most useful ones of a host's output. */
export function lastLines(text: string, count: number): string[] {
  const lines = clean(text).trimEnd().split('\n')
  const shown = lines.slice(-count).map((line) => truncate(line, 500))
  return lines.length > count ? [`… ${lines.length - count} earlier lines`, ...shown] : shown
}

/** Returns the number of columns on a terminal, without escape sequences. */
export function widthOf(text: string): number {
  let width = 0
  for (const character of stripVTControlCharacters(text)) width += columnsOf(character)
  return width
}

export function truncate(text: string, max: number): string {
  if (text.length <= max && widthOf(text) <= max) return text
  let width = 0
  let kept = ''
  for (const character of text) {
    width += columnsOf(character)
    if (width > max - 1) break
    kept += character
  }
  return max < 1 ? '' : `${kept.trimEnd()}…`
}

/**
 * Breaks lines between words. Splits a word that is longer than a line after its commas, as in a list of URLs. The
 * package wrap-ansi is avoided because it is slow to load: see `columnsOf`.
 */
export function wrap(text: string, width: number): string[] {
  const lines: string[] = []
  let line = ''
  for (const word of text.split(' '))
    for (const [index, part] of (widthOf(word) > width ? word.split(/(?<=,)/) : [word]).entries()) {
      const between = index === 0 && line !== '' ? ' ' : ''
      if (line !== '' && widthOf(line + between + part) > width) {
        lines.push(line)
        line = part
      } else line += between + part
    }
  return [...lines, line]
}

export function pad(text: string, width: number, align: 'left' | 'right' = 'left'): string {
  const space = ' '.repeat(Math.max(0, width - widthOf(text)))
  return align === 'left' ? text + space : space + text
}

const zeroWidth = /^[\p{Mn}\p{Me}\p{Cf}]$/u

/** The package string-width is avoided: loading it takes 40 ms, and the fastest commands take 150 ms in all. */
function columnsOf(character: string): number {
  // All characters before the first combining mark take one column.
  if (character < '\u0300') return 1
  if (zeroWidth.test(character)) return 0
  return eastAsianWidth(character.codePointAt(0) ?? 0)
}
