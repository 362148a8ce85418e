import { expect, test } from 'vitest'

import { restorableSpans } from '#features/journal/api.ts'
import { parseListing } from '#features/journal/read/on-hosts.ts'
import { journalSection } from '#features/journal/status.ts'
import { noColors } from '#ui/colors.ts'
import { cluster, host, reading } from '../../observe/samples.ts'
import { backupAt } from '../backups/samples.ts'
import { statusOf, statusText } from '../status/with-sections.ts'

const of = cluster({ backup: { every: '6h', journal: '1m', copyWith: ['cp', '{file}', '/mnt'] } })
const now = new Date('2026-11-21T12:00:00Z')
const nowS = now.getTime() / 1000
const id = statusOf(reading()).clusterId ?? ''

const segment = (range: string, ageS: number, clusterId = id): string =>
  `segment 9 ${clusterId}-${range}-${nowS - 7200}-${nowS - ageS}-0123456789abcdef-node-1.journal.gz`
const begun = (range: string): string => segment(range, 1).replace(String(nowS - 7200), String(nowS - 1))
const copied = `copied ${id} ${nowS}`

function statusWith(listings: string[][], installedS = 86_400) {
  const unit = {
    type: 'file',
    mode: 0o644,
    owner: 'root',
    group: 'root',
    size: 1,
    modifiedS: nowS - installedS,
  } as const
  const node1 = host(of, 'node1')
  const files = new Map([
    ...(node1.kind === 'reached' ? node1.files : []),
    ['/etc/systemd/system/etcd-backup-journal.service', unit],
  ])
  const hosts = listings.map((lines, index) => parseListing(`node${index + 1}`, lines.join('\n')))
  return statusOf(
    reading(
      { node1: host(of, 'node1', { files }) },
      { cluster: of, ofSections: new Map([[journalSection, hosts]]), now },
    ),
  )
}

// prettier-ignore
test.each<[string, string[][], object, number]>([
  ['one host is enough', [[segment('1-5', 9000)], [segment('1-9', 20), copied]], { revision: 9, ageSeconds: 20, lags: false }, 0],
  ['a lag', [[segment('1-5', 301), copied]], { lags: true }, 4],
  ['a lag beside a wrong clock', [[segment('1-5', 301), copied], [segment('1-4', -9000)]], { lags: true }, 4],
  ['a lag beside another cluster ID', [[segment('1-5', 1, 'abc'), copied]], { time: null, lags: true }, 4],
  ['copies that lag', [[segment('1-5', 1)]], { lags: false, copyLags: true }, 4],
  ['a gap', [[`backup ${id} 3`, segment('1-5', 99), segment('8-9', 1), copied]], { gap: { from: 6, to: 8 } }, 4],
  ['a gap that another host fills', [[`backup ${id} 3`, segment('1-5', 99), segment('8-9', 1)], [segment('4-8', 1), copied]], { gap: null }, 0],
  ['a new host, before the turn of the others', [[`backup ${id} 3`, segment('1-5', 30)], [begun('8-8'), copied]], { gap: null }, 0],
  ['a new host, before the first run after a backup', [[`backup ${id} 3`], [begun('8-8'), copied]], { gap: null }, 0],
  ['a new gap that no host can fill', [[`backup ${id} 3`, segment('1-5', 99), begun('8-9'), copied], [segment('1-5', 30)]], { gap: { from: 6, to: 8 } }, 4],
  ['a gap that another host has not filled in time', [[`backup ${id} 3`, segment('1-5', 9000)], [segment('8-9', 1), copied]], { gap: { from: 6, to: 8 } }, 4],
  ['a gap before the newest backup', [[`backup ${id} 3`, segment('1-5', 99), segment('8-9', 1)], [`backup ${id} 8`, copied]], { gap: null }, 0],
])('%s', (_, listings, journal, exitCode) => {
  expect(statusWith(listings)).toMatchObject({ journal, exitCode })
})

test('a new timer has time for its first run, and one failed run is only a warning', () => {
  const status = statusWith([['failed no member answers'], [], []], 60)
  expect(status).toMatchObject({ exitCode: 0, warnings: [{ host: 'node1', code: 'journal-failed' }] })
  expect(statusText(status, { colors: noColors, columns: 100 })).toContain('no journal of this cluster yet')
})

test('a journal that could not be read is unknown, and neither absent nor late', () => {
  const hosts = of.nodes.map(({ name }) => ({ ...parseListing(name, ''), notListed: 'sudo has rejected the password' }))
  const status = statusOf(reading({}, { cluster: of, ofSections: new Map([[journalSection, hosts]]), now }))
  expect(status.journal).toMatchObject({ lags: false, copyLags: false, notAsked: ['node1', 'node2', 'node3'] })
  expect(journalSection.summary?.(status)).toBe('journal unknown; node1, node2, node3 could not be asked')
  expect(journalSection.metrics?.[0]?.samples(status)).toEqual([])
})

test('a silent host may have the only journal, or the revisions of a gap', () => {
  expect(journalSection.summary?.(statusWith([[], []]))).toBe('journal unknown; node3 could not be asked')
  const status = statusWith([[`backup ${id} 3`, segment('1-5', 99), segment('8-9', 1), copied], []])
  expect(journalSection.lines(status, noColors)[0]).toMatch(/lacks revisions 6 to 8.*node3 could not be asked/)
})

test('without the journal, status has no such key', () => {
  expect(statusOf(reading())).not.toHaveProperty('journal')
})

test('a span begins with a good backup, and ends at a gap', () => {
  const { segments } = parseListing(
    'node1',
    [segment('1-20', 3000), segment('30-50', 2000), segment('50-50', 60)].join('\n'),
  )
  const backups = [5, 10, 25, 32, 40].map((revision) =>
    backupAt(`2026-11-21T10:${revision + 10}:00Z`, { clusterId: id, revision, suspect: revision === 32 ? 'x' : null }),
  )
  expect(restorableSpans(backups, segments)).toMatchObject([
    { fromRevision: 40, toRevision: 50, fromTime: '2026-11-21T10:50:00Z', toTime: '2026-11-21T11:59:00Z' },
    { fromRevision: 5, toRevision: 20, toTime: '2026-11-21T11:10:00Z' },
  ])
})

test('the JSON has the advice that the text gives for a lag', () => {
  expect(statusWith([[segment('1-5', 301), copied]]).suggestions).toEqual([['backup', 'now']])
  expect(statusWith([[segment('1-5', 20), copied]]).suggestions).toBeUndefined()
})
