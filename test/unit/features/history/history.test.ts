import { describe, expect, test } from 'vitest'

import { commandLine } from '#features/history/command-line.ts'
import { mergeHistories } from '#features/history/merge.ts'

test.each([
  ['member remove', 'member remove node3 --yes -i prod.ts --json', 'member remove node3'],
  ['restart', 'restart --inventory=prod.ts --on node1,node2 -v', 'restart --on node1,node2'],
  ['exec --rolling', 'exec --rolling --sudo -- mysql --password=hunter2 --abort', 'exec --rolling --sudo …'],
  ['exec --rolling', 'exec --rolling hunter2', 'exec --rolling …'],
  ['adopt --convert', 'adopt --convert --binaries https://mirror/hunter2', 'adopt --convert --binaries …'],
  ['run x', 'run TOKEN=hunter2 ana:hunter2@host -- hunter2', 'run … … …'],
  ['up', `up ${'x'.repeat(300)}`, `up ${'x'.repeat(197)}…`],
])('the history shows no secret of %s: %s', (command, args, expected) => {
  expect(commandLine(command, args.split(' '))).toBe(expected)
})

describe('mergeHistories', () => {
  const line = (run: string, day: number, number: number, result: string): string =>
    JSON.stringify({
      run,
      time: `2026-01-0${day}T00:00:00.000Z`,
      administrator: 'ana',
      controller: 'laptop',
      command: run,
      version: '1',
      number,
      result,
    })
  const results = (...outputs: string[][]): string[] =>
    mergeHistories(
      outputs.map((lines) => lines.join('\n')),
      'prod',
    ).map(({ command, result }) => `${command} ${result}`)

  test('takes the last result of each run from any host, and sorts by time', () => {
    const away = ['', line('b', 2, 1, 'running'), line('c', 3, 1, 'running')]
    const other = ['', line('a', 1, 2, 'done'), line('b', 2, 4, 'failed'), line('b', 2, 3, 'done')]
    expect(results(away, other)).toEqual(['a done', 'b failed', 'c interrupted'])
  })

  test('leaves out what a host has recorded for another cluster, such as a drill', () => {
    const of = (cluster: string, run: string): string =>
      line(run, 2, 1, 'done').replace(/\}$/, `,"cluster":"${cluster}"}`)
    expect(results(['', line('old', 1, 1, 'done'), of('drill', 'a'), of('prod', 'b')])).toEqual(['old done', 'b done'])
  })

  test('skips damaged lines, but not the line behind a cut one', () => {
    const cut = line('a', 1, 1, 'done').slice(0, 30) + line('b', 2, 1, 'done')
    expect(results(['', '\0\0', '{"run":"x"}', 'null', cut])).toEqual(['b done'])
  })
})
