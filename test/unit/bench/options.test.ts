import { expect, test } from 'vitest'

import { benchOptions, parts } from '../../../bench/options.ts'

test('without options everything but the slowest parts is measured', () => {
  expect(benchOptions([])).toEqual({
    rounds: 5,
    only: parts.filter((part) => part !== 'thin'),
    rttMs: [0, 100],
    peers: ['shell', 'shell packed', 'ansible', 'pyinfra'],
    megabytes: [25, 100, 1000],
    links: ['local', 'vpn'],
    publishes: true,
  })
  expect(
    benchOptions(['--rounds', '3', '--only', 'noop,fresh', '--rtt', '0,100', '--peers', 'shell,ansible']),
  ).toMatchObject({
    publishes: false,
    rounds: 3,
    only: ['fresh', 'noop'],
    rttMs: [0, 100],
    peers: ['shell', 'ansible'],
  })
})

test.each([
  ['--only', 'frsh'],
  ['--peers', 'puppet'],
  ['--rounds', '0'],
  ['--rtt', '1.5'],
])('%s %s is refused', (option, value) => {
  expect(() => benchOptions([option, value])).toThrow(`${option} ${value}: `)
})
