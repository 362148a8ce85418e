import { expect, test } from 'vitest'

import { noColors } from '#ui/colors.ts'
import { table } from '#ui/table.ts'

const columns = [{ title: 'NAME' }, { title: 'DB', align: 'right' as const }, { title: 'HEALTH' }]
const red = (text: string) => `\u001b[31m${text}\u001b[39m`

test('columns are aligned, even with colours and wide characters', () => {
  const rows = [
    ['node1', '20.5 MB', { text: 'unhealthy', style: red }],
    ['大小', '1.0 MB', 'healthy'],
  ]
  expect(table(columns, rows, { colors: noColors })).toBe(
    ['NAME        DB  HEALTH', `node1  20.5 MB  ${red('unhealthy')}`, '大小    1.0 MB  healthy'].join('\n'),
  )
})

test('newlines and terminal escapes in a host’s text are removed', () => {
  const text = table([{ title: 'A' }, { title: 'B' }], [['x\ny\u001b[2J', 'z']], { colors: noColors })
  expect(text).toBe('A    B\nx y  z')
})

test('a missing cell is empty', () => {
  expect(table(columns, [['node1']], { colors: noColors }).split('\n')[1]).toBe('node1')
})

test('on a narrow terminal, the rows are listed as records', () => {
  const rows = [
    ['node1', '20.5 MB', 'healthy'],
    ['node2', '20.6 MB', 'healthy'],
  ]
  expect(table(columns, rows, { colors: noColors, maxWidth: 20 })).toBe(
    [
      'NAME    node1',
      'DB      20.5 MB',
      'HEALTH  healthy',
      '',
      'NAME    node2',
      'DB      20.6 MB',
      'HEALTH  healthy',
    ].join('\n'),
  )
})

test('a narrow terminal leaves out as few optional columns as it must, and shows a common value once', () => {
  const wide = [{ title: 'NAME' }, { title: 'HOST', optional: 2 }, { title: 'CLUSTER', optional: 1 }, { title: 'KEYS' }]
  const rows = ['a', 'b'].map((host) => ['one', host, 'prod', '7'])
  const lines = (maxWidth: number) => table(wide, rows, { colors: noColors, maxWidth }).split('\n')
  expect(lines(25)[0]).toBe('NAME  HOST  CLUSTER  KEYS')
  expect(lines(24)).toEqual(['NAME  HOST  KEYS', 'one   a     7', 'one   b     7', 'in all rows: CLUSTER prod'])
  expect(lines(10).at(-1)).toBe('a wider terminal also shows HOST')
})
