import { applySshConfig } from '../ssh-config/apply.ts'
import type { SshdConnection } from '../ssh-config/reach.ts'
import { reach } from '../ssh-config/reach.ts'
import type { Transport } from '../transport.ts'
import type { Ssh2Client } from './client.ts'
import { openClient } from './client.ts'
import { forward } from './forward.ts'
import { sshHost } from './host.ts'

type Reach = (signal: AbortSignal) => Promise<SshdConnection>

/** Uses the ssh2 library, with those settings of OpenSSH's configuration that the library supports. */
export const ssh2Transport: Transport<Ssh2Client, Reach> = {
  resolve: (target) => applySshConfig(target),
  direct: (name, target) => (signal) => reach(name, target, signal),
  through: (hop, target) => async (signal) => ({
    socket: await forward(hop.ssh, target.host, target.port, hop.target.host, signal),
  }),
  logIn: openClient,
  host: sshHost,
}
