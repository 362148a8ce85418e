import { inParallel } from '#base/in-parallel.ts'
import { task } from '#engine/task.ts'
import type { EndpointStatus } from '#etcd/etcdctl-output.ts'
import { prefixRange } from '#etcd/kv/model.ts'
import { maxLockTtlS, type Lock } from '#etcd/snapshot/locks.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import { isLeader, isLeaderless } from '#observe/members.ts'
import { reachedHosts } from '#observe/state.ts'
import { keyBytes, listLockedKeys, readKeys, type KeyReader } from '#session/kv/leased-keys.ts'
import { openKv } from '#session/kv/open.ts'
import type { Session } from '#session/session.ts'
import type { Situation } from '../restore/situation.ts'
import { queueOf } from './current.ts'
import { patroniKeys } from './patroni.ts'
import type { StoredLocks } from './stored.ts'

/** The locks and some other keys of the cluster that a restore replaces. */
export interface Present {
  /** The keys are at least as new. */
  revision: number
  keys: ReadonlyMap<string, Lock>
  locks: readonly Lock[]
  /** Also of the long leases, so that a later reading need not ask for each one again. */
  ttls: ReadonlyMap<bigint, number>
  /** False if `locks` may lack some that are not in the data. */
  isComplete: boolean
}

/**
 * Reads all locks, the keys of `stored`, and the settings of Patroni. Returns undefined if no member serves. A
 * member without a leader does not count, as its data may be outdated. Lists no leases if `earlier` is incomplete.
 */
export async function readPresent(
  { session, observed, clusterId }: Situation,
  stored: StoredLocks,
  earlier: Pick<Present, 'ttls' | 'isComplete'> | undefined,
): Promise<Present | undefined> {
  const readFrom = async (name: string, status: EndpointStatus | undefined): Promise<Present> => {
    const kv = await openKv(session, name)
    const named = { id: 'present-locks', what: `read the present locks from ${name}` }
    const settings = session.cluster.nodes.find((node) => node.name === name)?.settings
    const reader: KeyReader = {
      kv,
      batchSize: Math.min(128, Number(settings?.['max-txn-ops'] ?? 128)),
      sizeBytes: status?.dbSizeInUseBytes ?? status?.dbSizeBytes ?? Infinity,
      onState: (state) => session.emit({ type: 'progress', ...named, host: '', state }),
    }
    return task(session.emit, named, () => presentIn(session, reader, stored, earlier)).finally(() => kv.close())
  }
  if (clusterId === undefined) return undefined
  const serving = reachedHosts(observed).filter(([, on]) => on.etcd?.status !== undefined && !isLeaderless(on))
  // Other members pass each question about a lease on to the leader.
  for (const [name, on] of serving.toSorted(([, a], [, b]) => Number(isLeader(b)) - Number(isLeader(a)))) {
    const present = await unlessFailing(session, readFrom(name, on.etcd?.status))
    if (present !== undefined) return present
  }
  return undefined
}

async function presentIn(
  session: Session,
  reader: KeyReader,
  { locks: stored, allTtls }: StoredLocks,
  earlier: Pick<Present, 'ttls' | 'isComplete'> | undefined,
): Promise<Present> {
  const { kv } = reader
  const ttls = new Map(earlier?.ttls)
  const leased =
    earlier?.isComplete === false ? undefined : await unlessFailing(session, listLockedKeys(reader, ttls, allTtls))
  const read = (names: readonly string[]): Promise<Lock[]> => readKeys(reader, names)
  const list = async (prefixes: readonly string[]): Promise<string[]> => {
    const listing = { keysOnly: true, limit: maxKeysInPrefix } as const
    const lists = await inParallel(new Set(prefixes), (prefix) => kv.range(prefixRange(keyBytes(prefix)), listing))
    return lists.flatMap(({ kvs }) => kvs.map(({ key }) => key.toString('latin1')))
  }
  const created = new Map(stored.map(({ key, createRevision }) => [key, createRevision]))
  const newer = await read((leased ?? []).filter((key) => !created.has(key)))
  const { revision } = await kv.head()
  const found = await read([...created.keys()])
  // A candidate that has queued again may wait behind one with a long lease, or with a newer one than the list has.
  const queues = found.flatMap((lock) => (lock.createRevision === created.get(lock.key) ? [] : (queueOf(lock) ?? [])))
  const { prefixes, pattern } = patroniKeys([...stored, ...newer])
  const further = await read([...(await list(queues)), ...(await list(prefixes)).filter((key) => pattern.test(key))])
  const keys = new Map([...newer, ...found, ...further].map((each) => [each.key, each]))
  const locks = [...keys.values()].filter(({ lease }) => lease !== 0n && (ttls.get(lease) ?? 0) <= maxLockTtlS)
  return { revision, keys, locks, ttls, isComplete: leased !== undefined }
}

/** Patroni has about ten keys per cluster, but other programs may share its prefix. */
const maxKeysInPrefix = 2000
