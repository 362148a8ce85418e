import { randomBytes } from 'node:crypto'

import type { Host } from '../host.ts'
import { shellHost } from '../shell-host.ts'
import { readingShell, remoteCommand, type Escalation } from '../shell/command.ts'
import type { Reports } from '../shell/shell.ts'
import { rootShell } from '../shell/sudo/beside.ts'
import { answerSudoPrompt } from '../shell/sudo/sudo.ts'
import { openChannel, openOnce } from './channel.ts'
import type { Ssh2Client } from './client.ts'
import { forward } from './forward.ts'
import { nextShell } from './next-shell.ts'

/** The next shell is started in advance only if a round trip takes longer than this. Otherwise it saves no time. */
const farMs = 40

/**
 * Makes a `Host` of a logged-in connection of the ssh2 library. `escalation` says how the SSH user becomes root; its
 * kind is `none` if sudo is not used. To save round trips, two things are prepared before a command is known:
 * `client.next` is an open SSH session, and `next` is a running shell that waits for its script on stdin.
 */
export function sshHost(name: string, client: Ssh2Client, escalation: Escalation, reports: Reports): Host {
  // The shell to start in advance. As root, every command can use it. With sudo, only commands that send files can.
  const advanceCommand =
    escalation.kind === 'none' ? remoteCommand(escalation, newToken()) : `exec ${readingShell(undefined)}`
  const next = nextShell(() =>
    openOnce(client, advanceCommand, { host: name, target: client.target.host, what: 'start a shell' }),
  )
  // If sshd allows no further session, the waiting shell is ended to make room.
  client.sessions.endUnused = next.end
  client.next.open()
  let expectsMore = false
  const prepareNextShell = (): void => {
    if (expectsMore && client.next.tookMs > farMs) next.start()
  }
  return shellHost(name, client, escalation, reports, {
    // Starts a shell as root. `beside` is set if files or output are private, and so must not pass through sudo, which
    // may record them.
    async launch(attempt, limit, beside) {
      const token = newToken()
      // For such content, `relay` is a script of the SSH user that starts sudo and passes the content through a named
      // pipe. `false`: the caller sends its script without waiting until the root shell reports that it is ready.
      const { command, relay } = rootShell(escalation, token, beside, false)
      const startedInAdvance = escalation.kind === 'none' || relay !== undefined ? await next.take() : undefined
      const process = startedInAdvance ?? (await openChannel(client, command, attempt, limit.signal))
      prepareNextShell()
      if (relay !== undefined) process.stdin.write(relay)
      if (escalation.kind === 'sudo-password')
        await answerSudoPrompt(process, escalation, token, attempt, limit, beside)
      return process
    },
    // Called with true while this run holds the host's lock, as further commands will follow then.
    expectMore(more) {
      expectsMore = more
      if (more) prepareNextShell()
      else next.end()
    },
    open: (command, attempt, signal) => openChannel(client, command, attempt, signal),
    dial: (address, port, signal) => forward(client.ssh, address, port, name, signal),
  })
}

/** A random word for the lines with which a shell reports its progress, to tell them from other output. */
function newToken(): string {
  return randomBytes(8).toString('hex')
}
