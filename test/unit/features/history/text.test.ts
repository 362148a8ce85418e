import { expect, test } from 'vitest'

import { commandLine } from '#features/history/command-line.ts'
import type { HistoryEntry } from '#features/history/entry.ts'
import { entriesText } from '#features/history/text.ts'
import { noColors } from '#ui/colors.ts'

function entry(command: string, key?: string): HistoryEntry {
  const who = { administrator: 'ana', controller: 'laptop', ...(key !== undefined && { sshKeys: [key] }) }
  return { time: '2026-03-01T12:00:00Z', ...who, command, result: 'done', version: '2.0.0' }
}

test('the key is shown when it changes', () => {
  const entries = [undefined, 'A', 'A', 'B', undefined].map((key) => entry('up', key))
  expect(entriesText(entries, noColors, Infinity).match(/(?<=^ {2})key .*/gm)).toEqual([
    'key A',
    'key B',
    'key unknown',
  ])
})

test('the reason of a hold is shown, on a narrow terminal below the row', () => {
  const command = commandLine('stop', ['stop', '--on', 'node2', '--hold', 'new disk', 'other words'])
  expect(command).toBe("stop --on node2 --hold 'new disk' …")
  expect(
    entriesText([entry(command)], noColors, 80)
      .split('\n')
      .slice(1),
  ).toEqual([expect.stringMatching(/^2026.* 2\.0\.0$/), `  ${command}`])
})
