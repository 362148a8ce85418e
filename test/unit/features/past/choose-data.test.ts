import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, onTestFinished, test, vi } from 'vitest'

import type { RunEvent } from '#engine/events.ts'
import { copiesIn } from '#features/past/backups/copies.ts'
import { chooseData, type DataChoice } from '#features/past/choose-data.ts'
import { cluster } from '../../observe/samples.ts'
import { sampleSession } from '../../session/sample-session.ts'
import { temporaryFolder } from '../../steps/local-script.ts'

// The copies are empty files.
vi.mock('#features/past/read-snapshot.ts', () => ({
  isLarge: () => false,
  readSnapshot: () => Promise.resolve({}),
}))
vi.stubEnv('TZ', 'UTC')

const of = cluster({ backup: { every: '6h', journal: '1m' } })
const timeOf = (hour: number): string => `2026-01-01T0${hour}-00-00Z`
const backup = (id: string, hour: number, revision: number, line = '') => ({
  [`${timeOf(hour)}-node1.db`]: '',
  [`${timeOf(hour)}-node1.info`]: `revision=${revision}\ncluster_id=${id}\n${line}\n`,
})
const journal = (id: string, hour: number, after: number, last: number) => {
  const seconds = Date.UTC(2026, 0, 1, hour, 30) / 1000
  return { [`prod-${id}-${after}-${last}-${seconds}-${seconds}-${'0'.repeat(16)}-node1.journal.gz`]: '' }
}
const earlier = backup('aa', 1, 10)
const restored = { ...earlier, ...backup('bb', 3, 1000, `restore=latest ${timeOf(1)}`) }
const written = { ...restored, ...journal('bb', 3, 1000, 1005) }
const later = { ...restored, ...backup('bb', 4, 1010) }
const serving = { presentId: 'bb', restoring: { hasData: true } }
const lost = { presentId: 'bb', restoring: { hasData: false } }
const ended = { restoring: { hasData: false } }

/** The cluster ID and the revision that are chosen, or the advice of the error, and then the warnings. */
async function chosen(files: Record<string, string>, choice: Partial<DataChoice>): Promise<string> {
  const directory = await temporaryFolder(onTestFinished)
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text)
  const warnings: string[] = []
  const emit = (event: RunEvent): void =>
    void (event.type === 'warning' && event.code !== 'copies-incomplete' && warnings.push(event.message))
  const state = { openPki: () => Promise.resolve(undefined) }
  const session = {
    cluster: of,
    state,
    ask: { confirm: () => Promise.resolve(true) },
    connections: new Map(),
    emit,
    signal: new AbortController().signal,
  }
  const given = { moment: undefined, journal: true, copies: copiesIn(directory), ...choice }
  const result = await chooseData(sampleSession(session), given).then(
    ({ backup: { clusterId, revision }, replay }) => `${clusterId} ${replay?.revision ?? revision}`,
    (error: { next: string[] }) => error.next.join('\n'),
  )
  return [result, ...warnings].join('\n')
}

// prettier-ignore
test.each<[string, Record<string, string>, Partial<DataChoice>, RegExp]>([
  ['a rerun chooses the same source', written, serving, /^aa 10\n.*was restored from/],
  ['a rerun after down chooses the same source', restored, ended, /^aa 10/],
  ['an earlier moment is of the earlier cluster', later, { ...serving, moment: { kind: 'revision', revision: 10 } }, /^aa 10/],
  ['snapshot test finds the same cluster', later, { presentId: 'bb', moment: { kind: 'time', timeMs: Date.UTC(2026, 0, 1, 2) } }, /^aa 10\n.*an earlier cluster/],
  ['a later moment is of the restored cluster', written, { ...serving, moment: { kind: 'revision', revision: 1005 } }, /^bb 1005$/],
  ['a later backup ends the time for a rerun', later, serving, /^bb 1010$/],
  ['another request is no rerun', restored, { ...serving, journal: false }, /^bb 1000$/],
  ['--cluster-id is no rerun', restored, { ...serving, clusterId: 'bb' }, /^bb 1000$/],
  ['a lost cluster comes back with its writes', written, lost, /^bb 1005$/],
  ['recover uses the first backup', written, { presentId: 'bb' }, /^bb 1005$/],
  ['the choice shows how far each journal reaches', written, ended, /id bb .*reaches revision 1005 \(2026-01-01 03:30:00 UTC\)\n.*id aa .*no journal/],
  ['the journal of the present cluster is named without a backup', { ...earlier, ...journal('bb', 3, 1000, 1005) }, lost, /^aa 10\nthe journal of the cluster bb reaches revision 1005/],
  ['the journal of a later cluster is named without a backup', { ...earlier, ...journal('bb', 3, 1000, 1005) }, ended, /^aa 10\nthe journal of the cluster bb/],
  ['the journal of the cluster in --cluster-id is named without a backup', { ...earlier, ...journal('99', 0, 1, 5) }, { clusterId: '99' }, /id aa .*no journal.*\nthe journal of the cluster 99/],
  ['an old journal whose backups have expired is not named', { ...earlier, ...journal('99', 0, 1, 5) }, ended, /^aa 10$/],
])('%s', async (_, files, choice, expected) => {
  expect(await chosen(files, choice)).toMatch(expected)
})

test.each([{}, { name: `${timeOf(1)}-node1` }, { clusterId: 'aa' }])(
  'a backup on a host that cannot be reached is unknown, not missing: %j',
  async (choice) => {
    const connections = new Map([['node1', { kind: 'unreachable', error: new Error('no route to the host') } as const]])
    const session = sampleSession({ cluster: of, connections, emit: () => {} })
    await expect(chooseData(session, { moment: undefined, journal: true, ...choice })).rejects.toMatchObject({
      code: 'backups-unknown',
      answered: 'node1: no route to the host',
    })
  },
)
