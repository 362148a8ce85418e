import { combineErrors, HostKeyWrong } from '#base/errors.ts'
import { commandTraits } from '#engine/command-traits.ts'
import type { Emit } from '#engine/events.ts'
import type { Attempts } from '#host/attempts.ts'
import type { Connection } from '#host/host.ts'
import type { Cluster, NodeName, RevealSecret, SshTarget } from '#inventory/model.ts'
import { timeoutsOf, type Machines } from '#inventory/timeouts.ts'
import type { AskPerson } from '#ui/ask.ts'
import type { CommonOptions } from './options.ts'

/** What a command provides for its SSH logins: where to report and to ask, and how long to wait. */
export interface Connecting {
  command: string
  options: CommonOptions
  emit: Emit
  ask: Pick<AskPerson, 'confirm' | 'secret'>
  reveal: RevealSecret
  signal: AbortSignal
  /** Earlier failed logins, for a command that reconnects. */
  attempts?: Attempts
  /** Allows the server to prompt, for example for a second factor. The default is true if there is a terminal. */
  isAttended?: boolean
  /** Hosts that the user has declared dead. The command does not wait long for them. */
  dead?: readonly NodeName[] | undefined
  /** The command does not wait long for any host: all get the short connect timeout of dead hosts. */
  isImpatient?: boolean | undefined
  onConnection?: (name: NodeName, connection: Connection) => void
}

/**
 * Connects to all hosts in parallel. A node whose address is being changed may not be where the inventory says:
 * `sshAddresses` has all addresses to try for such nodes.
 */
export async function connectToAll(
  cluster: Machines & Pick<Cluster, 'concurrency'>,
  sshAddresses: ReadonlyMap<NodeName, readonly SshTarget[]> | undefined,
  connecting: Connecting,
): Promise<ReadonlyMap<string, Connection>> {
  const { options, emit, ask, reveal, signal, attempts, onConnection, isAttended = process.stdin.isTTY } = connecting
  const { connectAll } = await import('#host/connect.ts')
  // Without a terminal, an unknown host key is rejected.
  const mayAccept = options.acceptNewHostKeys === true || process.stdin.isTTY
  const targets = cluster.nodes.map(({ name, ssh }): [NodeName, SshTarget] => [name, ssh])
  return connectAll(new Map<NodeName, SshTarget | readonly SshTarget[]>([...targets, ...(sshAddresses ?? [])]), {
    concurrency: cluster.concurrency,
    signal,
    timeoutMs: cluster.timeouts.connectMs,
    timeoutMsOf: (name: string) => connectTimeoutMs(cluster, name, connecting),
    onConnection,
    revealSecret: reveal,
    ...(attempts && { attempts }),
    ...(isAttended && {
      askPerson: (question: string) => ask.secret(question, 'run the command on a terminal to answer it'),
    }),
    ...(mayAccept && {
      confirmHostKey: (host: string, fingerprint: string, type: string) =>
        ask.confirm(
          `${host} is not in known_hosts. Its ${type} key is ${fingerprint}. Trust this key?`,
          '--accept-new-host-keys',
        ),
    }),
    onWarning: (warning) => emit({ type: 'warning', ...warning }),
    onCommand: (report) => emit({ type: 'command', ...report, durationMs: Math.round(report.durationMs) }),
  })
}

/**
 * Works like `connectToAll`, and sends the password of etcd's root user to a member's host if a script there asks for
 * it. No other machine may get the password.
 */
export async function connectToMembers(
  cluster: Cluster,
  sshAddresses: ReadonlyMap<NodeName, readonly SshTarget[]> | undefined,
  connecting: Connecting,
): Promise<ReadonlyMap<string, Connection>> {
  if (cluster.auth?.root === undefined) return connectToAll(cluster, sshAddresses, connecting)
  const { passwordLender } = await import('#login/lending-hosts.ts')
  const plainConnections = new Map<string, Connection>()
  const addPasswordAccess = passwordLender({ ...connecting, cluster, connections: plainConnections })
  const wrappedConnections = new Map<string, Connection>()
  const onConnection = (name: NodeName, connection: Connection): void => {
    if (cluster.nodes.some((node) => node.name === name)) {
      plainConnections.set(name, connection)
      wrappedConnections.set(name, addPasswordAccess(connection))
    }
    connecting.onConnection?.(name, wrappedConnections.get(name) ?? connection)
  }
  return new Map([
    ...(await connectToAll(cluster, sshAddresses, { ...connecting, onConnection })),
    ...wrappedConnections,
  ])
}

/**
 * Connects to all hosts, but waits only for those that are not declared dead. The other hosts are added to
 * `connections` later, and `all` resolves when it is complete.
 */
export async function connectToLiving(
  cluster: Cluster,
  sshAddresses: ReadonlyMap<NodeName, readonly SshTarget[]> | undefined,
  connecting: Connecting,
): Promise<{ connections: Map<string, Connection>; all: Promise<void> }> {
  const connections = new Map<string, Connection>()
  const living = cluster.nodes.filter(({ name }) => connecting.dead?.includes(name) !== true)
  const livingConnected = Promise.withResolvers<void>()
  const onConnection = (name: NodeName, connection: Connection): void => {
    connections.set(name, connection)
    if (living.length < cluster.nodes.length && living.every((node) => connections.has(node.name)))
      livingConnected.resolve()
    // An impatient command starts 1 s after the first host has connected. But if the hosts keep a shared copy of `pki/`
    // (`state`), it waits for all of them, as the newest copy may be on a slower one.
    if (connecting.isImpatient === true && cluster.state === undefined && connection.kind === 'connected')
      setTimeout(livingConnected.resolve, impatientWaitMs).unref()
  }
  const all = connectToMembers(cluster, sshAddresses, { ...connecting, onConnection }).then((inOrder) => {
    // The map was filled in the order in which the hosts answered. Restore the order of the inventory.
    connections.clear()
    for (const [name, connection] of inOrder) connections.set(name, connection)
  })
  await Promise.race([all, livingConnected.promise])
  return { connections, all }
}

/** Returns a function that replaces one of these connections. It does not repeat a login whose password was refused. */
export function reconnecting(cluster: Cluster, connections: Map<string, Connection>, connecting: Connecting) {
  let attempts: Attempts | undefined
  return async (name: NodeName): Promise<void> => {
    attempts ??= (await import('#host/attempts.ts')).attempts()
    closeAll(new Map([...connections].filter(([each]) => each === name)))
    const alone = { ...cluster, nodes: cluster.nodes.filter((node) => node.name === name) }
    for (const [, connection] of await connectToMembers(alone, undefined, {
      ...connecting,
      attempts,
      dead: [],
      isImpatient: false,
    }))
      connections.set(name, connection)
  }
}

const impatientWaitMs = 1000
const deadHostConnectMs = 5000

/** The default connect timeout of an inventory. */
const defaultConnectMs = 20_000

function connectTimeoutMs(cluster: Machines, name: NodeName, { command, dead, isImpatient }: Connecting): number {
  const { connectMs } = timeoutsOf(cluster, name)
  return isImpatient === true || dead?.includes(name) === true
    ? shortenedTimeoutMs(connectMs, deadHostConnectMs)
    : Math.min(connectMs, commandTraits(command).connectMs ?? Infinity)
}

/** A user who has raised the timeout above the default has slow hosts, and a slow host must not count as dead. */
export function shortenedTimeoutMs(connectMs: number, shortMs: number): number {
  return connectMs > defaultConnectMs ? connectMs : Math.min(connectMs, shortMs)
}

export function closeAll(connections: ReadonlyMap<string, Connection>): void {
  for (const connection of connections.values()) if (connection.kind === 'connected') connection.host.close()
}

export function unreachableNames(connections: ReadonlyMap<string, Connection>): string[] {
  return [...connections].filter(([, { kind }]) => kind === 'unreachable').map(([name]) => name)
}

/**
 * Returns an error for the hosts with a changed or revoked SSH key. Commands that continue without unreachable hosts
 * must not mistake these hosts for unreachable.
 */
export function wrongKeys(connections: ReadonlyMap<string, Connection>): Error | undefined {
  const errors = [...connections.values()].flatMap((each) =>
    each.kind === 'unreachable' && each.error instanceof HostKeyWrong ? [each.error] : [],
  )
  return errors.length > 0 ? combineErrors(errors, `${errors.length} hosts have a changed or revoked key`) : undefined
}
