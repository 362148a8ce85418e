import { expect, test, vi } from 'vitest'

import type { RunEvent } from '#engine/events.ts'
import type { Moment } from '#etcd/moment.ts'
import { Journal } from '#features/journal/read/journal.ts'
import type { Archive } from '#features/past/archive.ts'
import { choosePoint, type PointChoice } from '#features/past/point.ts'
import { coded } from '../../../facts.ts'
import { cluster } from '../../observe/samples.ts'
import { sampleSession } from '../../session/sample-session.ts'
import { backupAt } from '../backups/samples.ts'

vi.stubEnv('TZ', 'UTC')

const atHour = (hour: number): number => Date.UTC(2026, 0, 1, 0, 60 * hour)
const backup = (hour: number, revision: number, clusterId = 'a') =>
  backupAt(new Date(atHour(hour)).toISOString(), { name: `at-${hour}`, revision, clusterId, keys: null })

/** One revision each minute. The journal has a gap from 4 to 5 o'clock, and ends at 9. */
const marks = [2, 3, 4, 5, 7, 9].map((hour) => ({ timeMs: atHour(hour), revision: 60 * hour }))
const segments = [
  { after: 60, last: 240 },
  { after: 300, last: 540 },
].map((range) => ({
  ...range,
  file: '',
  node: 'node1',
  clusterId: 'a',
  sizeBytes: 1,
  fromMs: 0,
  toMs: atHour(range.last / 60),
}))

async function chosen(choice: Partial<PointChoice>, { backups = [backup(6, 360), backup(1, 60)], damaged = '' } = {}) {
  const said: string[] = []
  const warnings: RunEvent[] = []
  const emit = (event: RunEvent) => {
    if ('message' in event) said.push(event.message)
    if (event.type === 'warning') warnings.push(event)
  }
  const session = sampleSession({ cluster: cluster(), connections: new Map(), emit })
  const journal = new Journal(segments, {
    bytes: () => Promise.reject(new Error('unused')),
    notes: async (_, __, parse) =>
      marks.map(({ timeMs, revision }) => parse(`#mark ${timeMs} ${revision}`, segments[0]!)!),
  })
  const archive: Archive = {
    backups,
    copies: {
      directory: '/copies',
      files: [],
      leftOut: [],
      known: [],
      brokenClusters: new Set(),
      isIntact: ({ name }) => Promise.resolve(name !== damaged),
    },
    journal: () => Promise.resolve(journal),
    withFile: () => Promise.reject(new Error('unused')),
  }
  const point = await choosePoint(session, archive, { moment: undefined, journal: true, ...choice })
  return { point: `${point.backup.name} ${point.replay?.revision ?? 'alone'}`, said: said.join('\n'), warnings }
}

const time = (hour: number): { moment: Moment } => ({ moment: { kind: 'time', timeMs: atHour(hour) } })
const revision = (number: number): { moment: Moment } => ({ moment: { kind: 'revision', revision: number } })

test.each<[string, Partial<PointChoice>, string]>([
  ['all of the journal', {}, 'at-6 540'],
  ['no journal if the user declines', { journal: false }, 'at-6 alone'],
  ['no journal for a named backup', { name: 'at-1' }, 'at-1 alone'],
  ['the last mark before a time', time(3.5), 'at-1 180'],
  ['a backup that is the last mark', time(6.5), 'at-6 alone'],
  ['the last revision before a gap', revision(240), 'at-1 240'],
  ['a revision after the newest backup', revision(361), 'at-6 361'],
])('takes %s', async (_, choice, expected) => {
  expect((await chosen(choice)).point).toBe(expected)
})

test.each<[string, Partial<PointChoice>]>([
  ['a time before all backups', time(0.5)],
  ['a time after a gap', time(5.5)],
  ['a revision in a gap', revision(241)],
  ['a revision after the end', revision(541)],
  ['a revision that the named backup does not reach', { ...revision(400), name: 'at-1' }],
])('refuses %s, and shows the spans', async (_, choice) => {
  await expect(chosen(choice)).rejects.toMatchObject({
    code: 'moment-not-restorable',
    answered: expect.stringMatching(/revisions 360 to 540.*\n.*revisions 60 to 240/),
  })
})

test('a time in a gap names the gap, and a revision gets its time', async () => {
  expect((await chosen(time(4.5))).said).toContain('gap from revision 241 to 300')
  expect((await chosen(time(3.5))).said).not.toContain('gap')
  expect((await chosen(revision(200))).said).toMatch(/revision 200 .* 03:00:00–04:00:00/)
})

test.each([
  [270, 2],
  [600, 1],
  [100, 1],
])('the marks for revision %d come from the %d nearest segments', async (at, count) => {
  const journal = new Journal(segments, {
    bytes: () => Promise.reject(new Error('unused')),
    notes: async (_, read, parse) => read.map((each) => parse(`#mark ${each.toMs} ${each.last}`, each)!),
  })
  expect(await journal.marks({ from: at, to: at })).toHaveLength(count)
})

test('an earlier backup replaces a damaged copy, and the writes beyond the gap are named', async () => {
  const { point, warnings } = await chosen({}, { damaged: 'at-6' })
  expect(point).toBe('at-1 240')
  expect(warnings).toContainEqual(expect.objectContaining(coded('journal-gap', 241, 540)))
})

test('an old copy of pki/ does not hide the copies of a later cluster', async () => {
  const backups = [backup(12, 5000, 'b'), backup(6, 360)]
  expect((await chosen({ presentId: 'a' }, { backups })).said).toContain(
    'at-12 is a later backup, but of the cluster b',
  )
})

test('a warning names hosts whose clocks contradict each other at that time', async () => {
  expect((await chosen(time(3.5))).warnings).not.toContainEqual(expect.objectContaining({ code: 'clocks-differ' }))
  const { warnings } = await chosen(time(3.5), { backups: [backup(3.75, 170), backup(1, 60)] })
  expect(warnings).toContainEqual(expect.objectContaining(coded('clocks-differ', 180, 170)))
})
