import { expect, test } from 'vitest'

import { byTime } from '#ui/by-time.ts'

function sorted(hosts: string[]) {
  const printed: string[] = []
  const merged = byTime(hosts, (_, text) => void printed.push(text))
  const add = (host: string, ...lines: string[]) =>
    merged.add(
      host,
      'stdout',
      lines.map((line) => ({ original: line, text: `${host} ${line.slice(11, 19)}` })),
    )
  return { printed, add, end: merged.end }
}

const at = (seconds: string) => `2026-12-17T20:00:${seconds}+0000 host etcd[1]: x`

test('lines of several hosts are printed in the order of their times', () => {
  const { printed, add, end } = sorted(['a', 'b'])
  void add('a', at('01'), at('03'))
  expect(printed).toEqual([])
  void add('b', at('02'), at('04'))
  expect(printed).toEqual(['a 20:00:01', 'b 20:00:02', 'a 20:00:03'])
  end('a')
  end('b')
  expect(printed.at(-1)).toBe('b 20:00:04')
})

test('lines of the same second are sorted by etcd’s own time, and lines without a time follow the previous line', () => {
  const own = (ms: string) => `${at('01')} {"level":"info","ts":"2026-12-17T20:00:01.${ms}Z"}`
  const { printed, add, end } = sorted(['a', 'b'])
  void add('a', own('900'), 'goroutine 1 [running]')
  void add('b', own('100'))
  end('b')
  end('a')
  expect(printed).toEqual(['b 20:00:01', 'a 20:00:01', 'a  [runnin'])
})

test('the output of a host that is far ahead pauses until the others have caught up', async () => {
  const { printed, add, end } = sorted(['a', 'b'])
  const waits = add('a', ...Array.from({ length: 2001 }, () => at('01')))
  expect(waits).toBeInstanceOf(Promise)
  expect(printed).toEqual([])
  end('b')
  await waits
  expect(printed).toHaveLength(2001)
})
