import { globSync, readFileSync } from 'node:fs'

import { expect, test } from 'vitest'

import { program } from '#cli/program.ts'
import { leafCommands } from '#cli/unknown-command.ts'
import { fullCommandName } from '#session/command-options.ts'
import { commandRows, commandsTable } from '../../../bench/commands/report.ts'
import type { ByTools, CommandsReport, Format, Sample } from '../../../bench/commands/samples.ts'

function sample(name: string, format: Format, seconds: number, byTools?: ByTools): Sample {
  return { name, format, seconds, memoryMiB: 100 + seconds, ...(byTools && { byTools }) }
}

const report: CommandsReport = {
  date: '2026-01-01',
  program: 'abc',
  seed: 1,
  sizes: {
    small: { samples: [sample('logs', 'text', 1), sample('restart', 'text', 2, { start: 3 })], toolSeconds: {} },
    large: {
      samples: [sample('restart', 'text', 30, { start: 7 }), sample('logs', 'text', 2), sample('logs', 'json', 8)],
      toolSeconds: { start: 4 },
    },
  },
}

test('a row has its slower format, the baseline of the tools or else of the small cluster, and the worst comes first', () => {
  expect(commandRows(report, 'large')).toMatchObject([
    { name: 'logs', seconds: 8, memoryMiB: 108, baseline: { of: 'small', seconds: 1 } },
    { name: 'restart', seconds: 30, baseline: { of: 'tools', seconds: 28 } },
  ])
  const cells = commandsTable(report, ['logs'])
    .split('\n')
    .at(-1)
    ?.split(/ *\| */)
  expect(cells?.slice(1, -1)).toEqual(['`logs`', '1.0', '2.0', '8.0', '108', '1.0 (small)', '8.0'])
})

test('the benchmark names every command', () => {
  const life = globSync('bench/commands/life{.ts,/*.ts}').map((file) => readFileSync(file, 'utf8'))
  const commands = leafCommands(program('0.0.0', () => {})).map((each) =>
    fullCommandName(each).replace('etcd-deploy ', ''),
  )
  expect(commands.filter((command) => !new RegExp(`'${command}[' ]`).test(life.join('\n')))).toEqual([])
})
