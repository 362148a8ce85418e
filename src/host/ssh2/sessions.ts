/** Counts the running commands of one connection, because sshd allows only a few at the same time (MaxSessions). */
export interface Sessions {
  begin(): void
  end(): void
  /** Ends a session that nothing uses yet. */
  endUnused?: () => void
  /**
   * Waits briefly, then returns whether another attempt may succeed: a command has just ended, or one that does not
   * hold the lock may end.
   */
  maySucceedSoon(): Promise<boolean>
}

export function sessions(): Sessions {
  let open = 0
  let lastEndMs = -Infinity
  let changed = Promise.withResolvers<void>()
  return {
    begin: () => void open++,
    end: () => {
      open--
      lastEndMs = performance.now()
      changed.resolve()
      changed = Promise.withResolvers()
    },
    async maySucceedSoon() {
      // sshd counts a command until its process has ended, a moment after its last output
      const maySucceed = performance.now() - lastEndMs < lingersMs || open > lockSessions
      if (maySucceed) await Promise.race([changed.promise, pause()])
      return maySucceed
    },
  }
}

const lingersMs = 3000
/** The command that holds the host's lock takes one session, and does not end before the run does. */
const lockSessions = 1

function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 100))
}
