import { isDeepStrictEqual } from 'node:util'

import { DeployError } from '#base/errors.ts'
import { readClients } from '#observe/clients/read.ts'
import { isHealthy } from '#observe/members.ts'
import { reachedHosts } from '#observe/state.ts'
import { isDatabaseReadable } from '#preflight/data/snapshot-fits.ts'
import { locationOfData, type Data } from '../restore/data.ts'
import type { Restoration } from '../restore/recorded.ts'
import type { LockContext } from './context.ts'
import { ageOf } from './current.ts'
import { clientsMessage, type LockMessage } from './messages.ts'
import { readPresentLocks, type PresentLocks } from './present.ts'
import { noLocks, locksNotRead, type StoredLocks } from './stored.ts'

/** The input for deciding which locks (keys with a short lease) in the restored data stay, and which are left out. */
export interface LockFacts {
  /** Undefined if the locks in the data are unknown. */
  stored: StoredLocks | undefined
  /** The reason why they could not be read, unless the user wants them all back anyway. */
  unread: DeployError | undefined
  /** Undefined if the cluster that is replaced cannot be read. */
  present: PresentLocks | undefined
  /** The cluster that is replaced has a healthy member. */
  isServing: boolean
  /** When the cluster had this data, if that is certain. */
  timeMs: number | undefined
  ageMs: number | undefined
  /** What an interrupted run has decided while the members still served. */
  earlier: Pick<Restoration, 'locks' | 'vaultWaitS'>
  /** `--allow-old-locks`: all locks come back as they are. */
  allowsOld: boolean
  /** The advice to stop the clients, with those that are connected now. */
  clients: LockMessage
}

/**
 * `time` is when the cluster had the data. `before` has the facts of an earlier reading in this run; then only the keys
 * of the present cluster are read again.
 */
export async function readLockFacts(
  context: LockContext,
  data: Data,
  time: string | undefined,
  before?: LockFacts,
): Promise<LockFacts> {
  const { observed, clusterId, earlier } = context
  const [{ stored, unread }, clients] = await Promise.all([
    readStored(context, data),
    before?.clients ?? connectedClients(context),
  ])
  const timeMs = time === undefined ? undefined : Date.parse(time)
  const isSameData =
    'onHost' in data ? isDeepStrictEqual(data.onHost, earlier?.onHost) : data.sha256 === earlier?.source?.sha256
  return {
    stored,
    unread,
    // If a later reading fails, the earlier one counts. `withFinalLocks` adds the writes since.
    present: (await readPresentLocks(context, stored ?? noLocks, before?.present)) ?? before?.present,
    isServing: clusterId !== undefined && reachedHosts(observed).some(([, hostState]) => isHealthy(hostState)),
    timeMs,
    ageMs: ageOf(timeMs),
    earlier: {
      // The decision of an interrupted run is reused only if it was about this data, and based on the serving cluster.
      locks: isSameData && earlier?.locks?.presentAt !== undefined ? earlier.locks : undefined,
      vaultWaitS: earlier?.vaultWaitS,
    },
    allowsOld: context.allowsOldLocks,
    clients,
  }
}

async function connectedClients({ session, clusterId }: LockContext): Promise<LockMessage> {
  return clientsMessage(session.cluster, clusterId === undefined ? undefined : await readClients(session))
}

async function readStored(
  { readLocks, allowsOldLocks }: LockContext,
  data: Data,
): Promise<Partial<Pick<LockFacts, 'stored' | 'unread'>>> {
  // All locks come back anyway, so the list would only serve the warnings about Patroni. On a host, it is too slow for
  // that.
  if (allowsOldLocks && 'onHost' in data) return {}
  try {
    if (!isDatabaseReadable(data))
      throw locksNotRead({ message: `etcd-deploy cannot read the database in ${data.file}` })
    return { stored: await readLocks(locationOfData(data)) }
  } catch (error) {
    if (!(error instanceof DeployError) || error.code !== 'locks-not-read') throw error
    return allowsOldLocks ? {} : { unread: error }
  }
}
