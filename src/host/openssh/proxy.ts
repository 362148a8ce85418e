import type { DeployError } from '#base/errors.ts'
import { quote } from '#base/quote.ts'
import type { SshTarget } from '#inventory/model.ts'
import { administrativelyProhibited, forwardingRefusal } from '../ssh2/forward.ts'
import type { Master } from './master.ts'

/** How to reach an sshd that needs more than a direct TCP connection. */
export type OpenSshRoute =
  | {
      proxyCommand: string
      /** Returns the jump host's error, if it refused to open the connection. */
      refusal(): Promise<DeployError | undefined>
    }
  | undefined

/** Connects through a logged-in jump host, over its existing connection. */
export function throughMaster(hop: Master, { host, port }: SshTarget): OpenSshRoute {
  const words = ['ssh', '-F', hop.folder.sessionConfig, '-W', '[%h]:%p', '--', hop.alias]
  return {
    proxyCommand: words.map((word) => quote(word === '[%h]:%p' ? word : word.replaceAll('%', '%%'))).join(' '),
    refusal: async () => refusedByHost(hop, 0, host, port),
  }
}

/**
 * Finds the reason why a host opened no connection, which is only in the log of its master. `from`: the log's length
 * before the attempt.
 */
export async function refusedByHost(
  hop: Master,
  from: number,
  address: string,
  port: number,
): Promise<DeployError | undefined> {
  const [failure] = /open failed: .*/.exec((await hop.messages()).slice(from)) ?? []
  if (failure === undefined) return undefined
  const reason = failure.includes('administratively prohibited') ? { reason: administrativelyProhibited } : {}
  return forwardingRefusal(Object.assign(new Error(failure), reason), address, port, hop.target.host)
}
