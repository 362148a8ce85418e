import { DeployError } from '#base/errors.ts'
import type { Raw } from '#editing/answers.ts'
import { standIn } from '#editing/binaries-option.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import { findEtcd } from '#found/find-etcd.ts'
import type { Connection } from '#host/host.ts'
import { nameProblem } from '#inventory/names.ts'
import { examineInventory } from '#inventory/resolve.ts'
import { closeAll, connectToMembers, type Connecting } from '#session/connect.ts'
import { askUnmanagedEtcd, type Answers } from './ask-found.ts'
import { isOfProduct } from './kinds.ts'

export interface ReachContext extends Connecting {
  /** The absolute path of the new inventory, to which paths of keys are relative. */
  file: string
  /** The `ssh` of the new inventory. */
  ssh: unknown
  /** The `binaries` of the new inventory, from which a host without etcdctl gets one. */
  binaries: unknown
  /** The `auth` with the password of root, if the user has named it. */
  auth?: Raw | undefined
}

export interface ContactedHost {
  connection: Connection
  etcds: readonly QueryableEtcd[]
  /** Why its processes could not be read. */
  error?: Error
}

/** An etcd process on a host, and a way to query it for its status and its member list. */
export interface QueryableEtcd {
  etcd: UnmanagedEtcd
  /** Queries this etcd at the first call, and caches the answers. */
  answers(): Promise<Answers>
}

/**
 * For `adopt`, which has no inventory yet: connects to these addresses, and finds the etcd processes there. `work` may
 * add further hosts with `reachHosts`. All connections are closed afterwards.
 */
export async function withReachedHosts<T>(
  addresses: readonly string[],
  about: ReachContext,
  work: (hosts: Map<string, ContactedHost>) => Promise<T>,
): Promise<T> {
  const hosts = new Map<string, ContactedHost>()
  try {
    await reachHosts(addresses, about, hosts)
    return await work(hosts)
  } finally {
    closeAll(new Map([...hosts].map(([address, { connection }]) => [address, connection])))
  }
}

/** Connects to the addresses that `hosts` lacks, finds the etcd processes there, and adds the results to `hosts`. */
export async function reachHosts(
  addresses: readonly string[],
  about: ReachContext,
  hosts: Map<string, ContactedHost>,
): Promise<void> {
  const newAddresses = [...new Set(addresses)].filter((address) => !hosts.has(address))
  if (newAddresses.length === 0) return
  // Connecting needs an inventory, so build a temporary one. `standIn` has placeholders for the other keys.
  const temporaryInventory = (nodeAddresses: readonly string[]) => {
    const nodes = Object.fromEntries(
      nodeAddresses.map((address) => [hostName(address, newAddresses.indexOf(address)), { address }]),
    )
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
  const examined = temporaryInventory(newAddresses)
  if (examined.kind === 'wrong') {
    // Try the addresses one by one to find those that SSH cannot use, such as the name of a Unix socket.
    for (const address of newAddresses) {
      if (newAddresses.length > 1) await reachHosts([address], about, hosts)
      else hosts.set(address, unusable(address, examined.problems[0]?.reason))
    }
    return
  }
  const connections = await connectToMembers(examined.cluster, undefined, about)
  await Promise.all(
    newAddresses.map(async (address, index) => {
      const name = hostName(address, index)
      const connection = connections.get(name)
      if (connection === undefined) return
      // Add the connection at once, so that the caller closes it even if the search for etcd throws.
      hosts.set(address, { connection, etcds: [] })
      if (connection.kind !== 'connected') return
      try {
        // `isOfProduct` recognizes an etcd that belongs to another product, which cannot be adopted.
        const etcds = await findEtcd({ ...about, connections, cluster: examined.cluster, isRefused: isOfProduct }, name)
        hosts.set(address, { connection, etcds: etcds.map((etcd) => queryable(connection, etcd, about.signal)) })
      } catch (error) {
        if (about.signal.aborted || !(error instanceof DeployError)) throw error
        hosts.set(address, { connection, etcds: [], error })
      }
    }),
  )
}

function unusable(address: string, reason = ''): ContactedHost {
  const error = new DeployError({ message: `SSH cannot use the address ${JSON.stringify(address)}: ${reason}` })
  return { connection: { kind: 'unreachable', error }, etcds: [], error }
}

function queryable(connection: Connection, etcd: UnmanagedEtcd, signal: AbortSignal): QueryableEtcd {
  let asked: Promise<Answers> | undefined
  return { etcd, answers: () => (asked ??= askUnmanagedEtcd(connection, etcd, signal)) }
}

/** Errors name the host as the user did, unless the address is no valid name (IPv6). */
function hostName(address: string, index: number): string {
  return nameProblem(address) === undefined ? address : `host${index + 1}`
}
