import { connect } from 'node:net'
import type { Duplex } from 'node:stream'

import { DeployError, HostSilent, type Headline } from '#base/errors.ts'
import { localNetworkHints } from '#base/local-network.ts'
import type { SshTarget } from '#inventory/model.ts'
import { throughCommand } from './proxy-command.ts'

/** A new connection to an sshd, before the first line from it. */
export interface SshdConnection {
  socket: Duplex
  /** Returns the stderr of the ProxyCommand, if one made the connection. */
  stderr?: () => string
}

/** Connects to a host's sshd from the controller. */
export async function reach(name: string, target: SshTarget, signal: AbortSignal): Promise<SshdConnection> {
  if (target.proxyCommand !== undefined) return throughCommand(name, target, target.proxyCommand, signal)
  return { socket: await reachDirectly(name, target.host, target.port, signal) }
}

async function reachDirectly(name: string, host: string, port: number, signal: AbortSignal): Promise<Duplex> {
  const socket = connect({ host, port, noDelay: true, signal })
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  socket.once('connect', resolve)
  socket.once('error', reject)
  try {
    await promise
  } catch (error) {
    throw signal.aborted ? signal.reason : unreachableError(name, host, port, error)
  }
  socket.off('error', reject)
  return socket
}

/** `output` is the message of another program about this failure. */
export function unreachableError(
  name: string,
  host: string,
  port: number,
  cause: unknown,
  output?: string,
): DeployError {
  const code = cause instanceof Error && 'code' in cause ? String(cause.code) : ''
  const wording = wordingsFor(host, `${host}, port ${port}`)[code] ?? {
    message: `cannot be reached at ${host}, port ${port} (${cause instanceof Error ? cause.message : code})`,
    next: 'see whether the host is up',
  }
  return new (noAnswerCodes.has(code) ? HostSilent : DeployError)({
    code: 'ssh-unreachable',
    ...wording,
    next: [...localNetworkHints(code), wording.next].flat(),
    host: name,
    tried: `TCP connection to ${host}, port ${port}`,
    answered: output ?? code,
    cause,
  })
}

/** With these errors nothing has answered at all, so the host may be switched off or lost (`HostSilent`). */
const noAnswerCodes: ReadonlySet<string> = new Set(['ENOTFOUND', 'EHOSTUNREACH', 'ETIMEDOUT'])

/** Each message names the address, because `status` and warnings print only the message. */
const wordingsFor = (host: string, addressText: string): Record<string, Headline & { next: string | string[] }> => ({
  ENOTFOUND: {
    code: 'ssh-name-unknown',
    message: `the name is not known to DNS: ${host}`,
    next: 'correct ssh.host (or address) in the inventory, or the DNS',
  },
  EAI_AGAIN: {
    message: `the name ${host} could not be looked up: no DNS server answered`,
    next: 'see whether DNS works on this machine',
  },
  ECONNREFUSED: {
    code: 'ssh-refused',
    message: `the connection to ${addressText} was refused: by a firewall or its rate limit, or because no sshd listens there`,
    next: [
      'if SSH worked a moment ago, wait 30 s without connecting: `ufw limit` rejects the sixth connection within that time',
      'to exempt this controller, on the host: ufw insert 1 allow from CONTROLLER_ADDRESS',
      'otherwise see whether sshd runs, and whether it uses this port (ssh.port)',
    ],
  },
  EHOSTUNREACH: {
    message: `no route to the host at ${addressText}`,
    next: 'see whether the host is up; a host behind a bastion needs ssh.jump',
  },
  ENETUNREACH: {
    message: `no route to its network: ${addressText}`,
    next: 'see whether the network is up; a host behind a bastion needs ssh.jump',
  },
  ETIMEDOUT: {
    message: `no answer from ${addressText}`,
    next: 'see whether the host is up and no firewall drops the port',
  },
  ECONNRESET: {
    message: `the connection was closed immediately by ${addressText}`,
    next: 'see whether sshd runs on the host, and its log',
  },
})
