import { expect, test } from 'vitest'

import { keepProblems } from '#features/backups/stored/backup-space.ts'
import type { BackupJson } from '#features/past/backups/backup-model.ts'
import { backupRemarks, newestBackupsFirst, newestGood } from '#features/past/backups/choose-backup.ts'
import { parseBackups } from '#features/past/backups/parse-backups.ts'
import { clientUrls } from '#inventory/network/urls.ts'
import { cluster } from '../../../observe/samples.ts'
import { backupAt, diskWith } from '../samples.ts'

function on(day: number, revision: number, parts: Partial<BackupJson> = {}): BackupJson {
  return backupAt(`2020-01-${day}T00:00:00Z`, { name: `day${day}`, revision, keys: 120, ...parts })
}

const future = { isFutureDated: true }
const suspect = { suspect: 'it differs' }

test.each<[string, BackupJson[], string, RegExp]>([
  ['the later one at the same revision', [on(10, 5), on(11, 5)], 'day11', /^$/],
  ['the higher revision against a future date', [on(30, 5, future), on(11, 6)], 'day11', /day30 has a date in the f/],
  ['the right date at the same revision', [on(30, 5, future), on(11, 5)], 'day11', /day30 has a date in the f/],
  ['the higher revision against a date that has passed', [on(30, 5), on(11, 6)], 'day11', /day30 has a later date/],
  ['a future date if it has the newest data', [on(30, 7, future), on(11, 6)], 'day30', /day30 has a date in the f/],
  ['the present cluster', [on(30, 9, { ...future, clusterId: 'b' }), on(11, 6)], 'day11', /^$/],
  ['a good one against a suspect one', [on(12, 7, suspect), on(11, 6)], 'day11', /day12 has newer data.*it differs/],
  ['one that was not compared', [on(11, 6, { notChecked: 'no answer' })], 'day11', /not fully checked: no answer/],
  ['the one after a drop', [on(10, 5), on(11, 6, { keys: 20 }), on(12, 7, { keys: 25 })], 'day12', /120 to 20.*day10/],
  ['the one after a small drop', [on(10, 5), on(11, 6, { keys: 100 })], 'day11', /^$/],
  ['the one after the loss of all keys', [on(10, 5, { keys: 3 }), on(11, 6, { keys: 0 })], 'day11', /from 3 to 0/],
  ['the one long after a drop', [on(10, 5), on(11, 6, { keys: 20 }), on(26, 7, { keys: 20 })], 'day26', /^$/],
])('chooses %s', (_, backups, name, remarks) => {
  const all = newestBackupsFirst(backups)
  const chosen = newestGood(all)!
  expect(chosen.name).toBe(name)
  const messages = backupRemarks(chosen, all).map(({ error }) => error.message)
  expect(messages.join('\n')).toMatch(remarks)
})

test.each([
  ['123', '2020-01-11T06:00:00Z'],
  ['', null],
])('reads a description of an earlier release, whose test counts only with a hash: "%s"', (hash, tested) => {
  const of = cluster({ backup: { every: '6h' } })
  const output = `free=1000\ndatabase=20\nreserve=65536\n
==> /var/backups/etcd/ab12/2020-01-10T06-00-00Z-node1.info <==
time=2020-01-10T06-00-00Z
host=node1
from=${clientUrls(of, of.nodes[1]!)[0]}
revision=7
keys=
size=20512
sha256=00
hash=${hash}
compacted=
tested=2020-01-11T06:00:00Z
`
  expect(parseBackups(of, 'node1', output, Date.now()).backups).toEqual([
    backupAt('2020-01-10T06:00:00Z', {
      clusterId: 'ab12',
      revision: 7,
      keys: null,
      tested,
      comparedWith: null,
    }),
  ])
})

test.each([
  [600, /up to 30 backups of 50.* MiB, but .* has room for 4 beside/],
  [2000, /^$/],
])('compares keep with %i MiB of free space', (freeMiB, message) => {
  const listed = { host: 'node1', backups: [], disk: diskWith(freeMiB), failed: { backup: undefined, test: undefined } }
  const problems = keepProblems(cluster({ backup: { every: '6h' } }).backup!, listed)
  expect(problems[0]?.error.message ?? '').toMatch(message)
})
