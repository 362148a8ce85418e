import { createHash } from 'node:crypto'
import { homedir, hostname } from 'node:os'

import { ownUser } from '#base/own-user.ts'
import type { SshTarget } from '#inventory/model.ts'

export interface TokensOf extends Pick<SshTarget, 'host' | 'port' | 'user' | 'hostKeyAlias'> {
  /** The original host name, if HostName in OpenSSH's configuration has replaced it. */
  calledHost?: string
}

/** Replaces `%h` and the other tokens of OpenSSH's configuration. Unknown tokens stay unchanged. */
export function expandTokens(text: string, context: TokensOf): string {
  return text.replaceAll(/%(.)/g, (token, letter: string) => tokenValue(letter, context) ?? token)
}

/** Replaces tokens in the path of a file, which may also contain environment variables. */
export function expandPath(text: string, context: TokensOf): string {
  return text.replaceAll(
    /%(.)|\$\{(\w+)\}/g,
    (token, letter: string | undefined, name: string) =>
      (letter === undefined ? process.env[name] : tokenValue(letter, context)) ?? token,
  )
}

function tokenValue(letter: string, context: TokensOf): string | undefined {
  const { host, port, user, calledHost = host, hostKeyAlias = calledHost } = context
  const values: Readonly<Record<string, () => string>> = {
    '%': () => '%',
    h: () => host,
    n: () => calledHost,
    k: () => hostKeyAlias,
    p: () => String(port),
    r: () => user,
    d: homedir,
    u: () => ownUser().username,
    l: hostname,
    L: () => hostname().split('.', 1)[0] ?? '',
    i: () => String(ownUser().uid),
    C: () => createHash('sha1').update(`${hostname()}${host}${port}${user}`).digest('hex'),
  }
  return values[letter]?.()
}
