import { existsSync } from 'node:fs'

import { expandHome } from '#base/home.ts'
import type { SshTarget } from '#inventory/model.ts'
import { byOpenSsh, type Identity } from './identity.ts'

export interface LoginFacts {
  /** The server asks a question after the first factor, but there is no terminal. */
  wantsPerson: boolean
  /** The server accepted the first factor and also requires a password, but the inventory has none. */
  wantsPassword: boolean
  isRefusedByAgent: boolean
  /** The server accepted a key, but also requires a second factor. */
  isKeyTaken: boolean
  hasOfferedKey: boolean
}

export function loginAdvice(
  target: SshTarget,
  identities: readonly Identity[],
  { wantsPerson, wantsPassword, isRefusedByAgent, isKeyTaken, hasOfferedKey }: LoginFacts,
): string[] {
  const lines: string[] = []
  if (wantsPerson) lines.push('run the command on a terminal, where you can answer the second factor')
  if (wantsPassword)
    lines.push(`sshd also requires the password of ${target.user}: set ssh.password, for example to 'prompt'`)
  if (isRefusedByAgent)
    lines.push('unlock the agent (ssh-add -X), or confirm the use of the key when the agent asks (ssh-add -c)')
  const encrypted = identities.find((identity) => identity.kind === 'unusable' && identity.isEncrypted === true)
  if (encrypted !== undefined)
    lines.push(`set ssh.passphrase for ${encrypted.file}, or add the key to an agent (ssh-add)`)
  for (const identity of identities) if (identity.kind === 'unusable' && identity.next) lines.push(identity.next)
  for (const { file } of identities) {
    const certificate = `${expandHome(file)}-cert.pub`
    if (existsSync(certificate))
      lines.push(
        `${certificate} was not used, because the ssh2 library does not support user certificates: set ${byOpenSsh}, or authorize the plain key`,
      )
  }
  if (identities.length === 0 && !hasOfferedKey && target.password === undefined)
    lines.push('name your private key: ssh.key in the inventory, or --ssh-key FILE with init and adopt')
  const byHand = `try by hand: ssh -p ${target.port} ${target.user}@${target.host}`
  if (isKeyTaken || (!hasOfferedKey && lines.length > 0)) return [...lines, byHand]
  lines.push(`${byHand}; the host needs your public key in ~/.ssh/authorized_keys`)
  return hasOfferedKey ? [...lines, ignoredKeyAdvice(target.user)] : lines
}

/** sshd never tells the client why it refuses a key. */
export function ignoredKeyAdvice(user: string): string {
  return `if it has the key, sshd’s log on the host has the reason; often others can write to the directory: chmod go-w ~${user} ~${user}/.ssh`
}
