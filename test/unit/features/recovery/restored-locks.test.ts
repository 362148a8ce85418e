import { afterEach, expect, test, vi } from 'vitest'

import type { RunEvent } from '#engine/events.ts'
import type { LocatedRecord } from '#engine/located-record.ts'
import { BrokenDatabase } from '#etcd/snapshot/bbolt-bytes.ts'
import type { Lock } from '#etcd/snapshot/locks.ts'
import { settleLocks, recordLocks, resumeLocks } from '#features/recovery/locks/confirm.ts'
import type { LockContext } from '#features/recovery/locks/context.ts'
import type { RecordedLocks } from '#features/recovery/locks/current.ts'
import { stepsBeforeRestore } from '#features/recovery/locks/messages.ts'
import * as presentKeys from '#features/recovery/locks/present.ts'
import { withFinalLocks } from '#features/recovery/locks/remove.ts'
import { locksNotRead } from '#features/recovery/locks/stored.ts'
import type { Data } from '#features/recovery/restore/data.ts'
import { restorationOf, type Restoration } from '#features/recovery/restore/recorded.ts'
import * as hostFiles from '#observe/data/host-file.ts'
import type { Session } from '#session/session.ts'
import * as hostLocks from '#session/with-locks.ts'

afterEach(() => void vi.restoreAllMocks())

const lock = (name: string, value: string): Lock => ({
  key: `/service/db/${name}`,
  value,
  lease: 1n,
  createRevision: 2,
  version: 1,
})
const members = ['db1', 'db2'].map((name) => lock(`members/${name}`, '{"conn_url":"postgres://a"}'))
const stored = { locks: [lock('leader', 'db1')], ttls: new Map([[1n, 30]]) }
const file = { file: 'old.db', totalSizeBytes: 4096 } as Data
const unparsed = { file: 'old.db' } as Data
const onHost = { host: 'node1', path: '/old.db', sizeBytes: 4096 }
const record: Restoration = { gone: [], survivors: [], members: '' }

/** A session whose user answers yes to every question. */
function sessionWith(): { session: Session; output: () => string; left: RunEvent[] } {
  const events: RunEvent[] = []
  const left: RunEvent[] = []
  const confirm = (): Promise<boolean> => Promise.resolve(true)
  const session = {
    cluster: { nodes: [] },
    connections: new Map([['node1', {}]]),
    signal: new AbortController().signal,
    changed: new Set(),
    emit: (event: RunEvent) => ('task' in event ? left : events).push(event),
    ask: { confirm },
  }
  return { session: session as unknown as Session, output: () => JSON.stringify(events), left }
}

interface Setting {
  serves: boolean
  /** The holder of Patroni's lock, if the present keys can be read. */
  leader?: string
  others?: Lock[]
  earlier?: Restoration
  flags?: string[]
  isUnreadable?: true
}

function restore({ serves, leader, others = [], earlier, flags = [], isUnreadable }: Setting): {
  context: LockContext
  left: RunEvent[]
  output: () => string
} {
  const keys = leader === undefined ? undefined : [lock('leader', leader), ...members, ...others]
  vi.spyOn(presentKeys, 'readPresentLocks').mockResolvedValue(
    keys && {
      revision: 9,
      locks: keys,
      ttls: stored.ttls,
      isComplete: true,
      keys: new Map(keys.map((each) => [each.key, each])),
    },
  )
  const readLocks = () =>
    isUnreadable ? Promise.reject(locksNotRead({ message: 'no space' })) : Promise.resolve(stored)
  const { session, output, left } = sessionWith()
  const observed = { hosts: new Map([['node1', { kind: 'reached', etcd: { healthy: serves } }]]) }
  const allowsOldLocks = flags.includes('--allow-old-locks')
  const consents = { allowsOldLocks, allowsRunningPatroni: flags.includes('--allow-running-patroni') }
  const context = { session, observed, earlier, clusterId: 'abc', readLocks, ...consents }
  return { context: context as unknown as LockContext, left, output }
}

test.each<[string, Setting, Data, string]>([
  ['the present keys cannot be read', { serves: true }, file, 'patroni-running'],
  [
    'old locks would replace the leader',
    { serves: true, leader: 'db2', flags: ['--allow-old-locks'] },
    file,
    'patroni-running',
  ],
  ['old locks are unknown', { serves: true, leader: 'db1', flags: ['--allow-old-locks'] }, unparsed, 'patroni-running'],
  ['the data cannot be parsed', { serves: true }, unparsed, 'locks-not-read'],
  ['the locks cannot be listed', { serves: true, isUnreadable: true }, file, 'locks-not-read'],
])('while a member serves, a restore needs a flag, and no yes replaces it, if %s', async (_, setting, data, code) => {
  await expect(settleLocks(restore(setting).context, data, undefined)).rejects.toMatchObject({ code })
})

test.each<[string, Setting]>([
  ['Patroni keeps its leader', { serves: true, leader: 'db1', flags: ['--allow-old-locks'] }],
  ['the risk is accepted', { serves: true, flags: ['--allow-old-locks', '--allow-running-patroni'] }],
])('--allow-old-locks restores all locks with the steps for Patroni if %s', async (_, setting) => {
  const { context, output } = restore(setting)
  expect(await settleLocks(context, file, undefined)).toMatchObject({
    recorded: { locks: undefined, hasPatroni: true },
    leftOut: [],
  })
  expect(output()).toMatch(/old-locks.*patronictl pause/)
})

test('the keys that kube-apiserver writes again cause no warning', async () => {
  const heartbeat = { ...lock('', 'address'), key: '/registry/masterleases/10.0.0.1' }
  const { context, output } = restore({ serves: true, leader: 'db1', others: [heartbeat] })
  await settleLocks(context, file, undefined)
  expect(output()).not.toContain('masterleases')
})

test('a restore names the present locks that the data lacks, and gives its advice for clients, only once', async () => {
  const { context, output } = restore({
    serves: true,
    leader: 'db1',
    others: [{ ...lock('', ''), key: '/locks/migrate/1' }],
  })
  const before = await settleLocks(context, file, undefined)
  expect((await settleLocks(context, file, undefined, before)).recorded.vaultWaitS).toBeUndefined()
  expect(`${output()} ${stepsBeforeRestore(before).join()}`.match(/notice: [^"]*|a lease or a cache/g)).toEqual([
    'notice: /locks/migrate/1, /service/db/members/db1, /service/db/members/db2',
    'a lease or a cache',
  ])
})

test('etcd stays down until a running Vault has lost its lease', async () => {
  const { context } = restore({
    serves: true,
    leader: 'db1',
    others: [{ ...lock('', ''), key: '/vault/core/lock/1' }],
  })
  expect((await settleLocks(context, file, undefined)).recorded.vaultWaitS).toBe(37)
})

test('in an outage, a restore prints the steps for Patroni and records the time of the data', async () => {
  const { context, left, output } = restore({ serves: false })
  const recorded = recordLocks(context, await settleLocks(context, file, '2020-01-01T00:00:00Z'))
  expect(recorded).toEqual({ locks: { current: '0', timeMs: Date.UTC(2020, 0) }, hasPatroni: true })
  expect(output()).toContain('before the restore, stop every Patroni')
  expect(left).toEqual([])
})

test.each<[Setting, Data]>([
  [{ serves: false }, unparsed],
  [{ serves: false, isUnreadable: true }, file],
])('in an outage, unknown locks do not stop a restore, but remain as a problem: %j', async (setting, data) => {
  const { context, left } = restore(setting)
  expect(recordLocks(context, await settleLocks(context, data, undefined))).toEqual({})
  expect(left).toMatchObject([{ type: 'warning', code: 'locks-not-read' }])
})

test('a resumed restore prints the steps for Patroni again', () => {
  const { context, output } = restore({ serves: false })
  resumeLocks(context, { ...record, hasPatroni: true })
  expect(output()).toMatch(/stop every Patroni/)
})

test('a resumed restore obeys --allow-old-locks only if the members cannot get different data', () => {
  const { context } = restore({ serves: false, flags: ['--allow-old-locks'] })
  expect([resumeLocks(context, { ...record, onHost }), resumeLocks(context, record)]).toStrictEqual([
    { locks: undefined },
    {},
  ])
})

async function finalCheck(
  locks: RecordedLocks,
): Promise<{ current: string | undefined; output: string; left: RunEvent[] }> {
  vi.spyOn(hostLocks, 'withLocks').mockResolvedValue(undefined)
  vi.spyOn(hostFiles, 'findFile').mockResolvedValue({ ...onHost, inode: '1' })
  const { session, output, left } = sessionWith()
  const locatedRecord = {
    operation: { args: { locks, oldUsers: { databases: [onHost] } } },
  } as unknown as LocatedRecord
  const final = await withFinalLocks(session, locatedRecord, () => Promise.resolve(stored))
  return { current: restorationOf(final.operation).locks?.current, output: output(), left }
}

test('a lock that was kept for its age is left out if the restore resumes after its TTL', async () => {
  expect(await finalCheck({ current: '1', timeMs: Date.now() })).toEqual({ current: '1', output: '[]', left: [] })
  const { current, output } = await finalCheck({ current: '1', timeMs: Date.now() - 3_600_000 })
  expect(current).toBe('0')
  expect(output).toContain('older than their TTL: /service/db/leader')
})

test('a run that finds the members stopped keeps the decision that an interrupted run has made on the same data', async () => {
  const locks = { current: '1', presentAt: 9 }
  const earlier = { ...record, locks, source: { label: '', revision: 2, sha256: 'aa' } }
  const decided = async (sha256: string): Promise<unknown> =>
    (await settleLocks(restore({ serves: false, earlier }).context, { ...file, sha256 }, undefined)).recorded.locks
  expect([await decided('aa'), await decided('bb')]).toEqual([locks, { current: '0' }])
})

test('the final check leaves out a lock that has changed, and reports if it could not run', async () => {
  const lastWrites = vi.spyOn(hostFiles, 'readPages').mockResolvedValue([lock('leader', 'db2')])
  expect(await finalCheck({ current: '1', presentAt: 9 })).toMatchObject({ current: '0', left: [] })
  lastWrites.mockRejectedValue(new BrokenDatabase('it has too many new writes'))
  const { current, left } = await finalCheck({ current: '1', presentAt: 9 })
  expect(current).toBe('1')
  expect(left).toMatchObject([{ message: expect.stringMatching(/could not be read.*\/service\/db\/leader/) as string }])
})
