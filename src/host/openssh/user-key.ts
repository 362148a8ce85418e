/** Makes ssh log the key that the server accepts, without the hundreds of other lines of its debug level. */
export const logAcceptedKey = 'LogVerbose sshconnect2.c:input_userauth_pk_ok():*'

/** Returns the fingerprint of the last key that the server has accepted. For a certificate, it is that of its key. */
export function acceptedKeyIn(log: string): string | undefined {
  return [...log.matchAll(/Server accepts key: .* (SHA256:[\w+/]{43})/g)].at(-1)?.[1]
}

/** Removes the lines that `logAcceptedKey` has added, as they explain no failure. */
export function withoutKeyLines(log: string): string {
  return log.replaceAll(/^debug\d: sshconnect2\.c:input_userauth_pk_ok\(\).*\r?\n?/gm, '')
}
