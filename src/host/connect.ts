import pLimit from 'p-limit'

import { DeployError } from '#base/errors.ts'
import type { SshTarget } from '#inventory/model.ts'
import { attempts, type Attempts } from './attempts.ts'
import { cloneWarnings } from './clones.ts'
import type { Connected } from './connected.ts'
import type { Connection, Host } from './host.ts'
import { jumpRoutes } from './jump.ts'
import { openSshTransport } from './openssh/transport.ts'
import { logInAtAny } from './places.ts'
import type { Escalation } from './shell/command.ts'
import type { Reports } from './shell/shell.ts'
import type { Attempting, LoginOptions } from './ssh2/client.ts'
import { ssh2Transport } from './ssh2/transport.ts'
import type { Transport } from './transport.ts'

export { unsavedHostKey } from './known-hosts/unsaved.ts'

export interface ConnectOptions extends LoginOptions, Reports {
  /** The results of this run's earlier logins. */
  attempts?: Attempts
}

/** Logs in to one host. Resolves to `unreachable` if the host cannot be reached; rejects after an abort. */
export async function connect(target: SshTarget, name: string, options: ConnectOptions): Promise<Connection> {
  return connectWith(createLogins(), target, name, { ...options, ...(options.attempts ?? attempts()) })
}

/**
 * Logs in to all hosts, at most `concurrency` at the same time. Nodes behind the same jump host share one connection to
 * it. If a node has several targets, they are addresses of the same host: all are tried together, and the first is
 * preferred.
 */
export async function connectAll(
  targets: ReadonlyMap<string, SshTarget | readonly SshTarget[]>,
  options: ConnectOptions & {
    concurrency: number
    timeoutMsOf?: (name: string) => number
    onConnection?: ((name: string, connection: Connection) => void) | undefined
  },
): Promise<Map<string, Connection>> {
  const limit = pLimit(options.concurrency)
  const oneQuestionAtATime = pLimit(1)
  const { confirmHostKey } = options
  // All logins share one record of earlier attempts, so that no wrong password is tried twice.
  const connectOptions: ConnectOptions & Attempting = {
    ...options,
    ...(options.attempts ?? attempts()),
    ...(confirmHostKey && { confirmHostKey: (...shown) => oneQuestionAtATime(() => confirmHostKey(...shown)) }),
  }
  const logins = createLogins()
  const outcomes = await Promise.allSettled(
    [...targets].map(([name, addresses]) =>
      limit(async (): Promise<[string, Connection]> => {
        const timeoutMs = options.timeoutMsOf?.(name) ?? options.timeoutMs
        const connection = await connectWith(logins, addresses, name, { ...connectOptions, timeoutMs })
        options.onConnection?.(name, connection)
        return [name, connection]
      }),
    ),
  )
  const failed = outcomes.find((outcome) => outcome.status === 'rejected')
  const connections = new Map(outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : [])))
  // An unreachable host is a result, not a rejection. So only an abort or a bug fails here, and closes all connections.
  if (failed === undefined) {
    if (options.onWarning !== undefined)
      for (const warning of await cloneWarnings(connections, options.signal)) options.onWarning(warning)
    return connections
  }
  for (const connection of connections.values()) if (connection.kind === 'connected') connection.host.close()
  throw failed.reason
}

type LogIn = (addresses: readonly SshTarget[], name: string, options: ConnectOptions & Attempting) => Promise<Host>
type Logins = Record<SshTarget['transport'], LogIn>

/** Makes a login function for each SSH client. All hosts of a run use the same ones, because they share jump hosts. */
function createLogins(): Logins {
  return { ssh2: createLogin(ssh2Transport), openssh: createLogin(openSshTransport) }
}

function createLogin<C extends Connected, Way>(transport: Transport<C, Way>): LogIn {
  const routes = jumpRoutes(transport)
  return async (addresses, name, options) => {
    const connection = await logInAtAny(transport, routes, addresses, name, options)
    const escalation = await escalate(name, connection.target, options).catch((error: unknown) => {
      connection.end()
      throw error
    })
    return transport.host(name, connection, escalation, {
      ...(options.onCommand && { onCommand: options.onCommand }),
      ...(options.onWarning && { onWarning: options.onWarning }),
    })
  }
}

async function connectWith(
  logins: Logins,
  addresses: SshTarget | readonly SshTarget[],
  name: string,
  options: ConnectOptions & Attempting,
): Promise<Connection> {
  try {
    options.signal.throwIfAborted()
    const targets = [addresses].flat()
    const logIn = logins[targets[0]?.transport ?? 'ssh2']
    return { kind: 'connected', host: await logIn(targets, name, options) }
  } catch (error) {
    if (options.signal.aborted || !(error instanceof DeployError)) throw error
    return { kind: 'unreachable', error }
  }
}

/**
 * Decides how the SSH user becomes root. Asks for the sudo password now, because a command's deadline would run during
 * the question.
 */
async function escalate(name: string, target: SshTarget, options: Attempting): Promise<Escalation> {
  if (target.user === 'root' || target.sudo === false) return { kind: 'none' }
  const { password: source } = target.sudo
  if (source === undefined) return { kind: 'sudo' }
  const password = await options.revealSecret(source)
  const { tries } = options
  return {
    kind: 'sudo-password',
    password,
    // A password that several hosts share is tried on one of them first, so that a wrong one cannot lock the account.
    // `turn` waits for that first try, and `refusedAt` tells where the password has failed.
    turn: () => tries.turn('sudo', source, name),
    refusedAt: () => tries.refusedAt('sudo', source, name),
  }
}
