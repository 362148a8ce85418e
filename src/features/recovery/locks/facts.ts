import { isDeepStrictEqual } from 'node:util'

import { DeployError } from '#base/errors.ts'
import { readClients } from '#observe/clients/read.ts'
import { isHealthy } from '#observe/members.ts'
import { reachedHosts } from '#observe/state.ts'
import { isRead } from '#preflight/data/snapshot-fits.ts'
import type { Planning } from '../plan.ts'
import { placeOfData, type Data } from '../restore/data.ts'
import type { Restoration } from '../restore/recorded.ts'
import { ageOf } from './current.ts'
import { clientsMessage, type Message } from './messages.ts'
import { readPresent, type Present } from './present.ts'
import { noLocks, locksNotRead, type StoredLocks } from './stored.ts'

/** All that the decision about the locks in some data depends on. */
export interface LockFacts {
  /** Undefined if the locks in the data are unknown. */
  stored: StoredLocks | undefined
  /** The reason why they could not be read, unless the user wants them all back anyway. */
  unread: DeployError | undefined
  /** Undefined if the cluster that is replaced cannot be read. */
  present: Present | undefined
  isServing: boolean
  /** When the cluster had this data, if that is certain. */
  timeMs: number | undefined
  ageMs: number | undefined
  /** What an interrupted run has decided while the members still served. */
  earlier: Pick<Restoration, 'locks' | 'vaultWaitS'>
  allowsOld: boolean
  clients: Message
}

/** `before`: the facts of an earlier reading in this run. Only the present keys are read again. */
export async function readLockFacts(
  planning: Planning,
  data: Data,
  time: string | undefined,
  before?: LockFacts,
): Promise<LockFacts> {
  const { observed, clusterId, earlier } = planning
  const [{ stored, unread }, clients] = await Promise.all([
    readStored(planning, data),
    before?.clients ?? connectedClients(planning),
  ])
  const timeMs = time === undefined ? undefined : Date.parse(time)
  const isSameData =
    'onHost' in data ? isDeepStrictEqual(data.onHost, earlier?.onHost) : data.sha256 === earlier?.source?.sha256
  return {
    stored,
    unread,
    // If a later reading fails, the earlier one counts. `withFinalLocks` adds the writes since.
    present: (await readPresent(planning, stored ?? noLocks, before?.present)) ?? before?.present,
    isServing: clusterId !== undefined && reachedHosts(observed).some(([, on]) => isHealthy(on)),
    timeMs,
    ageMs: ageOf(timeMs),
    earlier: {
      locks: isSameData && earlier?.locks?.presentAt !== undefined ? earlier.locks : undefined,
      vaultWaitS: earlier?.vaultWaitS,
    },
    allowsOld: planning.allowsOldLocks,
    clients,
  }
}

async function connectedClients({ session, clusterId }: Planning): Promise<Message> {
  return clientsMessage(session.cluster, clusterId === undefined ? undefined : await readClients(session))
}

async function readStored(
  { readLocks, allowsOldLocks }: Planning,
  data: Data,
): Promise<Partial<Pick<LockFacts, 'stored' | 'unread'>>> {
  // Listing the locks on a host is slow, and only Patroni's steps would need them.
  if (allowsOldLocks && 'onHost' in data) return {}
  try {
    if (!isRead(data)) throw locksNotRead({ message: `etcd-deploy cannot read the database in ${data.file}` })
    return { stored: await readLocks(placeOfData(data)) }
  } catch (error) {
    if (!(error instanceof DeployError) || error.code !== 'locks-not-read') throw error
    return allowsOldLocks ? {} : { unread: error }
  }
}
