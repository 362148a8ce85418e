import { globSync, readFileSync } from 'node:fs'

import { expect, test } from 'vitest'

import { program } from '#cli/program.ts'
import { leafCommands } from '#cli/unknown-command.ts'
import { fullCommandName } from '#session/command-options.ts'
import { commandRows, commandsTable } from '../../../bench/commands/report.ts'
import { mergeLives, type ByTools, type Format, type Life, type Sample } from '../../../bench/commands/samples.ts'
import type { SizeName } from '../../../bench/commands/sizes.ts'

function sample(name: string, format: Format, seconds: number, byTools?: ByTools): Sample {
  return { name, format, seconds, cpuSeconds: 1, memoryMiB: 100 + seconds, ...(byTools && { byTools }) }
}

function life(size: SizeName, format: Format, samples: Sample[], start = 0): Life {
  return { size, format, seed: 1, date: '2026-01-01', program: 'abc', samples, toolSeconds: { start }, failed: [] }
}

const lives = [
  life('small', 'text', [sample('logs', 'text', 1), sample('restart', 'text', 2, { start: 3 })]),
  life(
    'large',
    'text',
    [sample('restart', 'text', 30, { start: 7 }), sample('logs', 'text', 2), sample('logs', 'json', 8)],
    4,
  ),
  life('large', 'json', [sample('restart', 'json', 35, { start: 7 })], 5),
]

test('a row has its worst sample, the baseline of the tools in that life or else of the small cluster, and the worst comes first', () => {
  const rows = commandRows(lives, 'large')
  expect(rows).toMatchObject([
    { name: 'logs', seconds: 8, memoryMiB: 108, baseline: { of: 'small', seconds: 1 } },
    { name: 'restart', seconds: 30, baseline: { of: 'tools', seconds: 28 }, byFormat: { text: 30, json: 35 } },
  ])
  const cells = commandsTable(rows)
    .split('\n')[2]
    ?.split(/ *\| */)
  expect(cells?.slice(1, -1)).toEqual(['`logs`', '2.0', '8.0', '108', '1.0 (small)', '8.0'])
})

test('a life replaces the earlier one of its size and format', () => {
  const later = life('large', 'json', [])
  expect(mergeLives(lives, [later])).toEqual([lives[0], lives[1], later])
})

test('the benchmark names every command', () => {
  const texts = globSync('bench/commands/life{.ts,/*.ts}').map((file) => readFileSync(file, 'utf8'))
  const commands = leafCommands(program('0.0.0', () => {})).map((each) =>
    fullCommandName(each).replace('etcd-deploy ', ''),
  )
  expect(commands.filter((command) => !new RegExp(`'${command}[' ]`).test(texts.join('\n')))).toEqual([])
})
