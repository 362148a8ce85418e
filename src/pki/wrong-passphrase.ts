import { DeployError, exitCode } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'

/** An error without a cause, because nothing about a key or its passphrase may get into a log. */
export function wrongCaPassphrase(passphrase: Secret, reason: string): DeployError {
  return new DeployError({
    code: 'passphrase-wrong',
    message: `${passphrase.reveal() === '' ? 'empty' : 'wrong'} passphrase: ${reason}`,
    // Editors and the clipboard often add whitespace. It is not trimmed, because it may be part of the passphrase.
    next: /^\s|\s$/.test(passphrase.reveal())
      ? 'the passphrase begins or ends with a space, a tab or an empty line: delete it, unless it belongs to the passphrase'
      : [],
    exitCode: exitCode.usage,
  })
}
