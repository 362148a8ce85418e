import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect } from 'vitest'

import { wrap } from '#ui/text.ts'
import { read, root } from '../../docs/pages.ts'

/** The block of a page that follows `<!-- output: NAME -->`. With `WRITE_DOCS=1`, the test writes it. */
export interface Shown {
  name: string
  /** What the reader types at the questions. */
  answers?: readonly string[]
  /** The lines that the page shows, each with the indented lines below it. */
  keep: RegExp
  /** Replaces further values that differ from run to run. */
  stable?: readonly (readonly [RegExp, string])[]
}

export function expectShown(page: string, { name, keep, stable = [] }: Shown, screen: string): void {
  const block = new RegExp(`(?<=<!-- output: ${name} -->\\n\\n\`\`\`text\\n)[^]*?(?=^\`\`\`$)`, 'm')
  const entries = screen.split(/\n(?! )/).map(unwrapped)
  const steady = entries.map((entry) => [...stable, ...varying].reduce((text, each) => text.replaceAll(...each), entry))
  const lines = steady.filter((entry) => keep.test(entry)).flatMap((entry) => entry.split('\n').flatMap(wrapped))
  const output = `${lines.join('\n')}\n`
  if (process.env['WRITE_DOCS'] === '1')
    writeFileSync(
      join(root, page),
      read(page).replace(block, () => output),
    )
  // The breaks of lines depend on the length of the temporary directory.
  const [shown, printed] = [block.exec(read(page))?.[0], output].map((text) => text?.replaceAll(/\s+/g, ' '))
  expect(shown, `${page}: to update the output ${name}, set WRITE_DOCS=1\n${screen}`).toBe(printed)
}

/** The program wraps notes and warnings at this width. */
const width = 96

function unwrapped(entry: string): string {
  if (!/^[·⚠] /.test(entry)) return entry
  return entry.split('\n').reduce((text, line, index, lines) => {
    const wasFull = `${lines[index - 1]} ${line.trim().split(' ')[0]}`.length > width
    return wasFull ? `${text} ${line.trim()}` : `${text}\n${line}`
  })
}

function wrapped(line: string): string[] {
  const indent = /^ *(?:[·⚠✖] )?/.exec(line)?.[0] ?? ''
  if (line.length <= width || /etcd-deploy \w/.test(line)) return [line]
  return wrap(line.slice(indent.length), width - indent.length).map(
    (part, index) => (index === 0 ? indent : ' '.repeat(indent.length)) + part,
  )
}

const varying: readonly (readonly [RegExp, string])[] = [
  [/\/\S*etcd-deploy-(?:test|tutorial)-\w+\//g, ''],
  [/(?<=\()\/\S+\/(?=docs\/)/g, '…/'],
  [/\b10\.213\.\d+\.1(\d)\b/g, '10.0.0.$1'],
  [/\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ/g, '2026-03-01T13:07:45Z'],
  [/\b\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d(?:-\d+)?Z/g, '2026-03-01T13-07-45Z'],
  [/\b\d{4}-\d\d-\d\dT\d{6}Z/g, '2026-03-01T130745Z'],
  [/\b\d{4}-\d\d-\d\d\b/g, '2026-03-01'],
  [/\b\d\d:\d\d:\d\d [^)\s]+(?=\))/g, '13:52:10 UTC'],
  // The time of a backup is that in its name.
  [/(?<=Z-\w+ \(2026-03-01 )13:52:10/g, '13:07:45'],
  [/\((?:less than a minute|\d+ minutes?) ago\)/g, '(5 minutes ago)'],
  [/\b[\da-f]{13,16}\b/g, '34e0c86715dbccf9'],
  [/\b(Done in|after) (?:\d+ min )?[\d.]+ s\b/g, '$1 8.4 s'],
]
