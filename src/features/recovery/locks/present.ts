import { inParallel } from '#base/in-parallel.ts'
import { task } from '#engine/task.ts'
import type { EndpointStatus } from '#etcd/etcdctl-output.ts'
import { prefixRange } from '#etcd/kv/model.ts'
import { maxLockTtlS, type Lock } from '#etcd/snapshot/locks.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import { isLeader, isLeaderless } from '#observe/members.ts'
import { reachedHosts } from '#observe/state.ts'
import { latin1KeyBytes, listLockedKeys, readNamedKeys, type KeyReader } from '#session/kv/leased-keys.ts'
import { openKv } from '#session/kv/open.ts'
import type { Session } from '#session/session.ts'
import type { LockContext } from './context.ts'
import { queueOf } from './current.ts'
import { patroniKeys } from './patroni.ts'
import type { StoredLocks } from './stored.ts'

/** The locks (keys with a short lease) and some related keys of the running cluster that a restore replaces. */
export interface PresentLocks {
  /** A revision of the cluster from the time of the reading. Later writes may be missing. */
  revision: number
  keys: ReadonlyMap<string, Lock>
  locks: readonly Lock[]
  /** The TTL in seconds by lease ID. Long leases are included, so that a later reading need not ask for them again. */
  ttls: ReadonlyMap<bigint, number>
  /**
   * False if the leases could not all be listed, so that locks which are newer than the restored data may be missing.
   */
  isComplete: boolean
}

/**
 * Reads from the running cluster all its locks, the keys that are locks in the restored data (`stored`), and the
 * settings of Patroni. Returns undefined if no member serves. A member without a leader does not count, as its data may
 * be outdated. If an `earlier` reading could not list all leases, this one does not try again.
 */
export async function readPresentLocks(
  { session, observed, clusterId }: LockContext,
  stored: StoredLocks,
  earlier: Pick<PresentLocks, 'ttls' | 'isComplete'> | undefined,
): Promise<PresentLocks | undefined> {
  const readFrom = async (name: string, status: EndpointStatus | undefined): Promise<PresentLocks> => {
    const kv = await openKv(session, name)
    const named = { id: 'present-locks', what: `read the present locks from ${name}` }
    const settings = session.cluster.nodes.find((node) => node.name === name)?.settings
    const reader: KeyReader = {
      kv,
      batchSize: Math.min(defaultMaxTxnOps, Number(settings?.['max-txn-ops'] ?? defaultMaxTxnOps)),
      sizeBytes: status?.dbSizeInUseBytes ?? status?.dbSizeBytes ?? Infinity,
      onState: (state) => session.emit({ type: 'progress', ...named, host: '', state }),
    }
    return task(session.emit, named, () => presentIn(session, reader, stored, earlier)).finally(() => kv.close())
  }
  if (clusterId === undefined) return undefined
  const serving = reachedHosts(observed).filter(
    ([, hostState]) => hostState.etcd?.status !== undefined && !isLeaderless(hostState),
  )
  // Try the leader first, because the other members forward each question about a lease to it.
  for (const [name, hostState] of serving.toSorted(([, a], [, b]) => Number(isLeader(b)) - Number(isLeader(a)))) {
    const present = await unlessFailing(session, readFrom(name, hostState.etcd?.status))
    if (present !== undefined) return present
  }
  return undefined
}

async function presentIn(
  session: Session,
  reader: KeyReader,
  { locks: stored, allTtls }: StoredLocks,
  earlier: Pick<PresentLocks, 'ttls' | 'isComplete'> | undefined,
): Promise<PresentLocks> {
  const { kv } = reader
  const ttls = new Map(earlier?.ttls)
  const leased =
    earlier?.isComplete === false ? undefined : await unlessFailing(session, listLockedKeys(reader, ttls, allTtls))
  const storedByKey = new Map(stored.values().map((lock) => [lock.key, lock]))
  const read = (names: Iterable<string>): Promise<Lock[]> => readNamedKeys(reader, names, storedByKey)
  const list = async (prefixes: readonly string[]): Promise<string[]> => {
    const listing = { keysOnly: true, limit: maxKeysInPrefix } as const
    const lists = await inParallel(new Set(prefixes), (prefix) =>
      kv.range(prefixRange(latin1KeyBytes(prefix)), listing),
    )
    return lists.flatMap(({ kvs }) => kvs.map(({ key }) => key.toString('latin1')))
  }
  const newer = await read((leased ?? []).filter((key) => !storedByKey.has(key)))
  const { revision } = await kv.head()
  const storedKeys = await read(storedByKey.keys())
  // In etcd's elections and mutexes, the keys of one directory form a queue. If a key was created again, read its whole
  // queue: it may now wait behind a key with a long lease, or with a lease that is newer than the list above.
  const queues = storedKeys.flatMap((lock) =>
    lock.createRevision === storedByKey.get(lock.key)?.createRevision ? [] : (queueOf(lock) ?? []),
  )
  const { prefixes, pattern } = patroniKeys([...stored, ...newer])
  const further = await read([...(await list(queues)), ...(await list(prefixes)).filter((key) => pattern.test(key))])
  const keys = new Map([...newer, ...storedKeys, ...further].values().map((each) => [each.key, each]))
  const locks = [...keys.values()].filter(({ lease }) => lease !== 0n && (ttls.get(lease) ?? 0) <= maxLockTtlS)
  return { revision, keys, locks, ttls, isComplete: leased !== undefined }
}

const defaultMaxTxnOps = 128

/** Patroni has about ten keys per cluster, but other programs may share its prefix. */
const maxKeysInPrefix = 2000
