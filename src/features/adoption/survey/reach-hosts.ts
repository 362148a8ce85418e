import { DeployError } from '#base/errors.ts'
import type { Raw } from '#editing/answers.ts'
import type { FoundEtcd } from '#found/etcd.ts'
import { findEtcd } from '#found/find-etcd.ts'
import type { Connection } from '#host/host.ts'
import { nameProblem } from '#inventory/names.ts'
import { examineInventory } from '#inventory/resolve.ts'
import { closeAll, connectToMembers, type Connecting } from '#session/connect.ts'
import { standIn } from '../inventory/binaries-option.ts'
import { askFound, type Answers } from './ask-found.ts'
import { isOfProduct } from './kinds.ts'

export interface Reaching extends Connecting {
  /** The absolute path of the new inventory, to which paths of keys are relative. */
  file: string
  /** The `ssh` of the new inventory. */
  ssh: unknown
  /** The `binaries` of the new inventory, from which a host without etcdctl gets one. */
  binaries: unknown
  /** The `auth` with the password of root, if the user has named it. */
  auth?: Raw | undefined
}

export interface Reached {
  connection: Connection
  etcds: readonly Askable[]
  /** Why its processes could not be read. */
  error?: Error
}

export interface Askable {
  etcd: FoundEtcd
  /** Asks it only once. */
  answers(): Promise<Answers>
}

/** Connects to these hosts, and closes all connections after `work`, which may reach further ones. */
export async function withReachedHosts<T>(
  addresses: readonly string[],
  about: Reaching,
  work: (hosts: Map<string, Reached>) => Promise<T>,
): Promise<T> {
  const hosts = new Map<string, Reached>()
  try {
    await reachHosts(addresses, about, hosts)
    return await work(hosts)
  } finally {
    closeAll(new Map([...hosts].map(([address, { connection }]) => [address, connection])))
  }
}

/** Connects to the hosts that were not reached before, with the settings that the new inventory will have. */
export async function reachHosts(
  addresses: readonly string[],
  about: Reaching,
  hosts: Map<string, Reached>,
): Promise<void> {
  const fresh = [...new Set(addresses)].filter((address) => !hosts.has(address))
  if (fresh.length === 0) return
  const examine = (some: readonly string[]) => {
    const nodes = Object.fromEntries(some.map((address) => [hostName(address, fresh.indexOf(address)), { address }]))
    const { ssh, binaries, auth } = about
    const raw: Raw = {
      ...standIn,
      nodes,
      ...(ssh !== undefined && { ssh }),
      ...(binaries !== undefined && { binaries }),
      ...(auth !== undefined && { auth }),
    }
    return examineInventory(raw, { file: about.file, connects: true })
  }
  const found = examine(fresh)
  if (found.kind === 'wrong') {
    // Try the addresses one by one to find those that SSH cannot use, such as the name of a Unix socket.
    for (const address of fresh) {
      if (fresh.length > 1) await reachHosts([address], about, hosts)
      else hosts.set(address, unusable(address, found.problems[0]?.reason))
    }
    return
  }
  const connections = await connectToMembers(found.cluster, undefined, about)
  await Promise.all(
    fresh.map(async (address, index) => {
      const name = hostName(address, index)
      const connection = connections.get(name)
      if (connection === undefined) return
      // The caller closes it, also if the search fails.
      hosts.set(address, { connection, etcds: [] })
      if (connection.kind !== 'connected') return
      try {
        const etcds = await findEtcd({ ...about, connections, cluster: found.cluster, isRefused: isOfProduct }, name)
        hosts.set(address, { connection, etcds: etcds.map((etcd) => askable(connection, etcd, about.signal)) })
      } catch (error) {
        if (about.signal.aborted || !(error instanceof DeployError)) throw error
        hosts.set(address, { connection, etcds: [], error })
      }
    }),
  )
}

function unusable(address: string, reason = ''): Reached {
  const error = new DeployError({ message: `SSH cannot use the address ${JSON.stringify(address)}: ${reason}` })
  return { connection: { kind: 'unreachable', error }, etcds: [], error }
}

function askable(connection: Connection, etcd: FoundEtcd, signal: AbortSignal): Askable {
  let asked: Promise<Answers> | undefined
  return { etcd, answers: () => (asked ??= askFound(connection, etcd, signal)) }
}

/** Errors name the host as the user did, unless the address is no valid name (IPv6). */
function hostName(address: string, index: number): string {
  return nameProblem(address) === undefined ? address : `host${index + 1}`
}
