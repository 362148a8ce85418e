import { existsSync } from 'node:fs'

import { expandHome } from '#base/home.ts'
import type { SshTarget } from '#inventory/model.ts'
import { byOpenSsh, type Identity } from './identity.ts'

/** What happened during a failed SSH login. */
export interface LoginFacts {
  /** The server asks a question after the first factor, but there is no terminal. */
  wantsPerson: boolean
  /** The server accepted the first factor and also requires a password, but the inventory has none. */
  wantsPassword: boolean
  /** The server accepted a key of the SSH agent, but the agent refused to sign. */
  isRefusedByAgent: boolean
  /** The server accepted a key, but also requires a second factor. */
  isKeyAccepted: boolean
  hasOfferedKey: boolean
}

/** Returns what the user can do about a failed login. `identities` are the configured key files, usable or not. */
export function loginAdvice(
  target: SshTarget,
  identities: readonly Identity[],
  { wantsPerson, wantsPassword, isRefusedByAgent, isKeyAccepted, hasOfferedKey }: LoginFacts,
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
  // Do not mention authorized_keys if the key was accepted, or if the lines above explain why none was offered.
  if (isKeyAccepted || (!hasOfferedKey && lines.length > 0)) return [...lines, byHand]
  lines.push(`${byHand}; the host needs your public key in ~/.ssh/authorized_keys`)
  return hasOfferedKey ? [...lines, ignoredKeyAdvice(target.user)] : lines
}

/** The advice if the host has the key but refuses it. sshd never tells the client why. */
export function ignoredKeyAdvice(user: string): string {
  return `if it has the key, sshd’s log on the host has the reason; often others can write to the directory: chmod go-w ~${user} ~${user}/.ssh`
}
