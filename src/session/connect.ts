import { combineErrors, HostKeyWrong } from '#base/errors.ts'
import { requireWasmMemory } from '#base/wasm-memory.ts'
import { commandTraits } from '#engine/command-traits.ts'
import type { Emit } from '#engine/events.ts'
import type { Attempts } from '#host/attempts.ts'
import type { Connection } from '#host/host.ts'
import type { Cluster, NodeName, RevealSecret, SshTarget } from '#inventory/model.ts'
import { timeoutsOf, type Machines } from '#inventory/timeouts.ts'
import type { AskPerson } from '#ui/ask.ts'
import type { CommonOptions } from './options.ts'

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
  /** Any host may be dead. */
  isImpatient?: boolean | undefined
  onConnection?: (name: NodeName, connection: Connection) => void
}

/** `places`: all SSH addresses of nodes that may have other addresses than in the inventory. */
export async function connectToAll(
  cluster: Machines & Pick<Cluster, 'concurrency'>,
  places: ReadonlyMap<NodeName, readonly SshTarget[]> | undefined,
  connecting: Connecting,
): Promise<ReadonlyMap<string, Connection>> {
  const { options, emit, ask, reveal, signal, attempts, onConnection, isAttended = process.stdin.isTTY } = connecting
  const { connectAll } = await loadSsh()
  // Without a terminal, an unknown host key is rejected.
  const mayAccept = options.acceptNewHostKeys === true || process.stdin.isTTY
  const targets = cluster.nodes.map(({ name, ssh }): [NodeName, SshTarget] => [name, ssh])
  return connectAll(new Map<NodeName, SshTarget | readonly SshTarget[]>([...targets, ...(places ?? [])]), {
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
 * Works like `connectToAll`, and lends root's password to the hosts of members if they ask for it. No other machine may
 * get the password.
 */
export async function connectToMembers(
  cluster: Cluster,
  places: ReadonlyMap<NodeName, readonly SshTarget[]> | undefined,
  connecting: Connecting,
): Promise<ReadonlyMap<string, Connection>> {
  if (cluster.auth?.root === undefined) return connectToAll(cluster, places, connecting)
  const { passwordLender } = await import('#login/lending-hosts.ts')
  const ofNodes = new Map<string, Connection>()
  const lendTo = passwordLender({ ...connecting, cluster, connections: ofNodes })
  const borrowing = new Map<string, Connection>()
  const onConnection = (name: NodeName, connection: Connection): void => {
    if (cluster.nodes.some((node) => node.name === name)) {
      ofNodes.set(name, connection)
      borrowing.set(name, lendTo(connection))
    }
    connecting.onConnection?.(name, borrowing.get(name) ?? connection)
  }
  return new Map([...(await connectToAll(cluster, places, { ...connecting, onConnection })), ...borrowing])
}

/**
 * Connects to all hosts, but waits only for those that are not declared dead. The dead hosts appear in `connections`
 * before `all` resolves.
 */
export async function connectToLiving(
  cluster: Cluster,
  places: ReadonlyMap<NodeName, readonly SshTarget[]> | undefined,
  connecting: Connecting,
): Promise<{ connections: Map<string, Connection>; all: Promise<void> }> {
  const connections = new Map<string, Connection>()
  const living = cluster.nodes.filter(({ name }) => connecting.dead?.includes(name) !== true)
  const ofLiving = Promise.withResolvers<void>()
  const onConnection = (name: NodeName, connection: Connection): void => {
    connections.set(name, connection)
    if (living.length < cluster.nodes.length && living.every((node) => connections.has(node.name))) ofLiving.resolve()
    // The newest shared state may be on a slower host.
    if (connecting.isImpatient === true && cluster.state === undefined && connection.kind === 'connected')
      setTimeout(ofLiving.resolve, 1000).unref()
  }
  const all = connectToMembers(cluster, places, { ...connecting, onConnection }).then((inOrder) => {
    connections.clear()
    for (const [name, connection] of inOrder) connections.set(name, connection)
  })
  await Promise.race([all, ofLiving.promise])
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

function connectTimeoutMs(cluster: Machines, name: NodeName, { command, dead, isImpatient }: Connecting): number {
  const { connectMs } = timeoutsOf(cluster, name)
  // A longer limit than the default shows that hosts are slow, and a slow host must not count as dead.
  const isDead = (isImpatient === true || dead?.includes(name) === true) && connectMs <= 20_000
  return Math.min(connectMs, isDead ? 5000 : (commandTraits(command).connectMs ?? Infinity))
}

export function closeAll(connections: ReadonlyMap<string, Connection>): void {
  for (const connection of connections.values()) if (connection.kind === 'connected') connection.host.close()
}

export function unreachable(connections: ReadonlyMap<string, Connection>): string[] {
  return [...connections].filter(([, { kind }]) => kind === 'unreachable').map(([name]) => name)
}

/** Some commands continue without an unreachable host. A host with a wrong key must not pass for one. */
export function wrongKeys(connections: ReadonlyMap<string, Connection>): Error | undefined {
  const errors = [...connections.values()].flatMap((each) =>
    each.kind === 'unreachable' && each.error instanceof HostKeyWrong ? [each.error] : [],
  )
  return errors.length > 0 ? combineErrors(errors, `${errors.length} hosts have a changed or revoked key`) : undefined
}

let isSshLoaded = false

/** ssh2 needs its memory only once, so a second check could refuse a limit that suffices. */
function loadSsh() {
  if (!isSshLoaded) requireWasmMemory()
  isSshLoaded = true
  return import('#host/connect.ts')
}
