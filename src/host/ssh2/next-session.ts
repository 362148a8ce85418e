import type { Client, ClientChannel } from 'ssh2'

import { isSessionOpen, openIdleSession } from './internals.ts'

/** The session of the next command. It is opened early, because this takes a round trip. No process runs in it. */
export interface NextSession {
  open(): void
  /** Returns the opened session, or opens one. Rejects if sshd allows no more sessions. */
  take(): Promise<ClientChannel>
  /** The time that sshd needed to open a session: about one round trip. */
  readonly tookMs: number
}

export function nextSession(ssh: Client): NextSession {
  let next: Promise<ClientChannel | undefined> | undefined
  let tookMs = 0
  const measured = async (): Promise<ClientChannel> => {
    const sinceMs = performance.now()
    const session = await openIdleSession(ssh)
    tookMs = performance.now() - sinceMs
    return session
  }
  return {
    get tookMs() {
      return tookMs
    },
    open() {
      // If sshd allows no further session now, the next command tries again.
      next ??= measured().catch(() => undefined)
    },
    async take() {
      const opening = next
      next = undefined
      const session = await opening
      return session !== undefined && isSessionOpen(session) ? session : measured()
    },
  }
}
