import { randomBytes } from 'node:crypto'

import { DeployError } from '#base/errors.ts'
import { shellHost } from '../shell-host.ts'
import type { Escalation } from '../shell/command.ts'
import type { CommandAttempt } from '../shell/failures.ts'
import type { Limit } from '../shell/limit.ts'
import type { Process } from '../shell/process.ts'
import { untilReady } from '../shell/ready.ts'
import { rootShell, type SudoBypass } from '../shell/sudo/beside.ts'
import { answerSudoPrompt } from '../shell/sudo/sudo.ts'
import { SessionRefused, retryWhileBusy } from '../ssh2/channel.ts'
import type { Transport } from '../transport.ts'
import { forwardOver } from './forward.ts'
import { openMaster, type Master } from './master.ts'
import { throughMaster, type OpenSshRoute } from './proxy.ts'
import { openSshProcess } from './session.ts'

/**
 * Uses the installed OpenSSH with the user's own configuration: host and user certificates, FIDO keys, GSSAPI, PKCS#11.
 * Each host has one ControlMaster connection, and each command its own `ssh` process that shares it.
 */
export const openSshTransport: Transport<Master, OpenSshRoute> = {
  // ssh reads its configuration itself
  resolve: async (target) => target,
  // Without a jump host, ssh needs no route.
  direct: () => undefined,
  through: throughMaster,
  logIn: openMaster,
  host: (name, master, escalation, reports) =>
    shellHost(name, master, escalation, reports, {
      launch: (attempt, limit, beside) => launch(master, escalation, attempt, limit, beside),
      open: async (command, attempt) => openSshProcess(master, command, attempt),
      dial: (address, port, signal) => forwardOver(master, address, port, signal),
    }),
}

async function launch(
  master: Master,
  escalation: Escalation,
  attempt: CommandAttempt,
  limit: Limit,
  beside: SudoBypass | undefined,
): Promise<Process> {
  const open = async (): Promise<Process> => {
    const token = randomBytes(8).toString('hex')
    // `true`: the code below waits until the shell prints that it is ready, with `token` in that line. With `beside`,
    // private content must bypass sudo's logging, and `relay` is the script that arranges that.
    const { command, relay } = rootShell(escalation, token, beside, true)
    const process = openSshProcess(master, command, attempt)
    if (relay !== undefined) process.stdin.write(relay)
    try {
      if (escalation.kind === 'sudo-password')
        await answerSudoPrompt(process, escalation, token, attempt, limit, beside)
      else await untilReady(process, token, attempt, limit)
      // Count the open sessions, as sshd allows only a few on one connection.
      master.sessions.begin()
      void process.ended.then(master.sessions.end)
      return process
    } catch (error) {
      // Unwrap a refused session, so that `retryWhileBusy` recognises it and tries again.
      throw error instanceof DeployError && error.cause instanceof SessionRefused ? error.cause : error
    }
  }
  return retryWhileBusy(master.sessions, open, limit.signal)
}
