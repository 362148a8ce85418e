import type { SshTarget } from '#inventory/model.ts'

/** A logged-in SSH connection of either transport. */
export interface Connected {
  /** The real address and user, after applying the OpenSSH configuration. */
  target: SshTarget
  /** The host's SSH host keys that are known from the login, in base64. */
  hostKeys: readonly string[]
  /** The fingerprint of the user's key that the host has accepted, if the login used one and it is known. */
  userKey?: string | undefined
  /** Resolves when the connection has ended, with the error that ended it. */
  ended: Promise<Error | undefined>
  end(): void
}
