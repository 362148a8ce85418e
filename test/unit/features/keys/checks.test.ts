import { expect, test } from 'vitest'

import { checkRoomForKeys, limitsOf } from '#features/keys/restore/checks.ts'
import { readKeyRestoreRequest, resumes } from '#features/keys/restore/request.ts'
import type { Header } from '#features/keys/restore/undo-file.ts'
import { baseFor } from '#features/past/moments.ts'
import type { ObservedState } from '#observe/state.ts'
import { toldBy } from '../../cli/local-hosts.ts'

function members(...all: { environment?: object; errors?: string[]; inUse?: number }[]): ObservedState {
  const hosts = all.map(({ environment = {}, errors = [], inUse = 100 }, index) => {
    const etcd = { healthy: true, status: { dbSizeBytes: 900, dbSizeInUseBytes: inUse, errors } }
    return [`node${index + 1}`, { kind: 'reached', process: { environment }, etcd }] as const
  })
  return { hosts: new Map(hosts) } as unknown as ObservedState
}

test('the lowest limits of the members count', () => {
  const other = { environment: { ETCD_MAX_TXN_OPS: '16', ETCD_MAX_REQUEST_BYTES: '9000000' } }
  expect(limitsOf(members({}, other))).toEqual({ operations: 16, requestBytes: 1.5 * 2 ** 20 })
})

test('a restore may reuse free pages, but must not reach the quota of any member', () => {
  const environment = { ETCD_QUOTA_BACKEND_BYTES: '1000' }
  expect(checkRoomForKeys(members({ environment }), 800, 7)).toEqual([])
  const [{ error } = {}] = checkRoomForKeys(members({ environment }, { environment, inUse: 300 }), 800, 7)
  expect(error).toMatchObject({ code: 'keys-exceed-quota', host: 'node2', exitCode: 3 })
  expect(error?.next.join()).toMatch(/snapshot save before.db.*--revision 7.*space --reclaim/)
})

test.each(['NOSPACE', 'CORRUPT'])('the alarm %s refuses a restore', (alarm) => {
  expect(checkRoomForKeys(members({ errors: [`memberID:1 alarm:${alarm} `] }), 1, undefined)).toHaveLength(1)
})

test('a relative time resumes a restore only for an hour, and the time that it meant does so always', async () => {
  const first = await readKeyRestoreRequest('/a', { at: '10m ago' })
  const header = { command: first.command, typed: first.typed, time: new Date().toISOString() } as Header
  const again = { ...first, command: (await readKeyRestoreRequest('/a', { at: '9m ago' })).command }
  const printed = await readKeyRestoreRequest('/a', { at: first.command.split(' ').at(-1)?.replaceAll("'", '') ?? '' })
  const [soon, late] = [Date.now() + 60_000, Date.now() + 2 * 3_600_000]
  expect([resumes(again, header, soon), resumes(again, header, late)]).toEqual([true, false])
  expect(resumes(printed, header, late)).toBe(true)
})

test.each([
  [5, undefined],
  [10, 10],
  [15, 10],
  [16, undefined],
  [20, 20],
  [21, undefined],
  [30, undefined],
])('revision %d is reached from the backup of %s', (revision, base) => {
  const spans = [
    { from: 8, to: 15 },
    { from: 22, to: 40 },
  ]
  expect(baseFor(revision, [{ revision: 20 }, { revision: 10 }], spans)?.revision).toBe(base)
})

test.each([
  [['restore', '', '--revision', '5'], 'name a prefix, or give --all'],
  [['restore', '/a', '--all', '--revision', '5'], 'name a prefix, or give --all'],
  [['restore', '/a'], 'name a moment'],
  [['restore', '--undo', import.meta.filename], 'is not a valid undo file'],
  [['restore', '--undo', 'x', '--prune'], 'cannot be used with'],
  [['diff', '/a', '--namespace', 'shop'], '--etcd-prefix'],
  [['restore', '--all', '--namespace', 'shop'], 'cannot be used with'],
  [['diff', '--at', 'noon'], 'is not a valid time'],
  [['log', '--limit', '0'], '--limit needs a whole number'],
  [['get', ''], 'the key is empty'],
])('keys %j is refused before any connection', async (args, message) => {
  expect(await toldBy(['keys', ...args])).toMatchObject({ code: 2, stderr: expect.stringContaining(message) })
})
