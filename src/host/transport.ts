import type { SshTarget } from '#inventory/model.ts'
import type { Connected } from './connected.ts'
import type { Host } from './host.ts'
import type { Escalation } from './shell/command.ts'
import type { Reports } from './shell/shell.ts'
import type { Attempting } from './ssh2/client.ts'

/** An SSH client: the ssh2 library or the installed OpenSSH. `Way` describes how it reaches an sshd. */
export interface Transport<C extends Connected, Way> {
  /** Adds the settings of the OpenSSH configuration, if the transport needs them before the login. */
  resolve(target: SshTarget): Promise<SshTarget>
  direct(name: string, target: SshTarget): Way
  /** Reaches the target through a jump host. */
  through(hop: C, target: SshTarget): Way
  /** `others` are further addresses of the same host. */
  logIn(name: string, target: SshTarget, path: Way, options: Attempting, others: readonly SshTarget[]): Promise<C>
  host(name: string, connection: C, escalation: Escalation, reports: Reports): Host
}
