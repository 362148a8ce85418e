import { randomBytes } from 'node:crypto'

import type { Host } from '../host.ts'
import { shellHost } from '../shell-host.ts'
import { readingShell, remoteCommand, type Escalation } from '../shell/command.ts'
import type { Reports } from '../shell/shell.ts'
import { rootShell } from '../shell/sudo/beside.ts'
import { passSudo } from '../shell/sudo/sudo.ts'
import { openChannel, openOnce } from './channel.ts'
import type { Client } from './client.ts'
import { forward } from './forward.ts'
import { nextShell } from './next-shell.ts'

/** The next shell is started in advance only if a round trip takes longer than this. Otherwise it saves no time. */
const farMs = 40

/** Makes a `Host` of a logged-in connection of the ssh2 library. */
export function sshHost(name: string, client: Client, escalation: Escalation, reports: Reports): Host {
  // The shell to start in advance. As root, every command can use it. With sudo, only commands that send files can.
  const first = escalation.kind === 'none' ? remoteCommand(escalation, newToken()) : `exec ${readingShell(undefined)}`
  const next = nextShell(() =>
    openOnce(client, first, { host: name, target: client.target.host, what: 'start a shell' }),
  )
  client.sessions.spare = next.end
  client.next.open()
  let expectsMore = false
  const prepare = (): void => {
    if (expectsMore && client.next.tookMs > farMs) next.start()
  }
  return shellHost(name, client, escalation, reports, {
    async launch(attempt, limit, beside) {
      const token = newToken()
      const { command, relay } = rootShell(escalation, token, beside, false)
      const started = escalation.kind === 'none' || relay !== undefined ? await next.take() : undefined
      const process = started ?? (await openChannel(client, command, attempt, limit.signal))
      prepare()
      if (relay !== undefined) process.stdin.write(relay)
      if (escalation.kind === 'sudo-password') await passSudo(process, escalation, token, attempt, limit, beside)
      return process
    },
    expectMore(more) {
      expectsMore = more
      if (more) prepare()
      else next.end()
    },
    open: (command, attempt, signal) => openChannel(client, command, attempt, signal),
    dial: (address, port, signal) => forward(client.ssh, address, port, name, signal),
  })
}

function newToken(): string {
  return randomBytes(8).toString('hex')
}
