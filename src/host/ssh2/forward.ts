import type { Duplex } from 'node:stream'

import type { Client } from 'ssh2'

import { DeployError, HostSilent } from '#base/errors.ts'

/** sshd does not forward connections (`AllowTcpForwarding no`, `PermitOpen`, `restrict`). */
export class ForwardingRefused extends DeployError {}

/** Opens a TCP connection through the host's sshd. `from` is the name of that host, for error messages. */
export async function forward(
  client: Client,
  address: string,
  port: number,
  from: string,
  signal: AbortSignal,
): Promise<Duplex> {
  signal.throwIfAborted()
  const { promise, resolve, reject } = Promise.withResolvers<Duplex>()
  const aborted = (): void => reject(signal.reason)
  signal.addEventListener('abort', aborted, { once: true })
  try {
    client.forwardOut('127.0.0.1', 0, address, port, (error, channel) => {
      if (error !== undefined) reject(forwardingRefusal(error, address, port, from))
      else if (signal.aborted) channel.destroy()
      else resolve(channel)
    })
  } catch (error) {
    // ssh2 throws if the connection has already ended
    reject(forwardingRefusal(error as Error, address, port, from))
  }
  try {
    return await promise
  } finally {
    signal.removeEventListener('abort', aborted)
  }
}

/** The reason code with which sshd refuses a channel that its configuration forbids (RFC 4254, 5.1). */
export const administrativelyProhibited = 1

/**
 * The error for a failed forwarding: sshd forbids it, or cannot reach the target. It is a `HostSilent` if the target
 * gives no answer at all.
 */
export function forwardingRefusal(error: Error, address: string, port: number, from: string): DeployError {
  const facts = { host: from, tried: `forwarding to ${address}, port ${port}`, answered: error.message, cause: error }
  if ('reason' in error && error.reason === administrativelyProhibited) {
    return new ForwardingRefused({
      ...facts,
      message: `sshd on ${from} does not forward connections`,
      next: 'to allow it, see AllowTcpForwarding and PermitOpen in its sshd_config',
    })
  }
  const isSilent = /No route to host|timed out/i.test(error.message)
  return new (isSilent ? HostSilent : DeployError)({
    ...facts,
    message: `${from} cannot connect to ${address}, port ${port}`,
    next: `see whether a program listens on this port, and whether ${from} can reach it`,
  })
}
