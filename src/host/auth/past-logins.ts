import { DeployError } from '#base/errors.ts'
import type { SshTarget } from '#inventory/model.ts'

/**
 * Prevents automatic repetition of a login that was refused or needed a second factor: fail2ban and account locks count
 * each failure, and a second factor can send a message to the user's phone.
 */
export interface PastLogins {
  of(name: string, target: SshTarget): PastLogin
}

/** The results of this run's earlier logins to one host. */
export interface PastLogin {
  /** Throws if the login must not be tried again. `isAttended`: a user is at the terminal to answer questions. */
  throwIfNotRepeatable(isAttended: boolean): void
  /** Records that the host asked for a second factor. */
  wantedPerson(): void
  /** Records a refused login that used more than keys. */
  refused(error: unknown): void
}

export function pastLogins(): PastLogins {
  const known = new Map<string, PastLogin>()
  return {
    of(name, target) {
      const key = JSON.stringify([name, target.user, target.host, target.port])
      return known.getOrInsertComputed(key, () => pastLogin(name, target))
    },
  }
}

function pastLogin(name: string, target: SshTarget): PastLogin {
  let needsSecondFactor = false
  let refusal: { error: unknown } | undefined
  return {
    throwIfNotRepeatable(isAttended) {
      if (refusal !== undefined) throw refusal.error
      if (needsSecondFactor && !isAttended) throw secondFactorError(name, target)
    },
    wantedPerson: () => void (needsSecondFactor = true),
    refused: (error) => void (refusal ??= { error }),
  }
}

function secondFactorError(name: string, { user, host, port }: SshTarget): DeployError {
  return new DeployError({
    host: name,
    message: 'this host asks for a second factor, so etcd-deploy does not log in again automatically',
    tried: `one login to ${user}@${host}, port ${port}`,
    next: 'end this command and run it again on a terminal',
  })
}
