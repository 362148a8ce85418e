import { DeployError, exitCode, HostKeyWrong } from '#base/errors.ts'
import { byOpenSsh } from '../auth/identity.ts'
import { fingerprint, keyType } from './entries.ts'
import { trustAdvice } from './files.ts'
import type { HostKeyVerdict } from './host-key-verdict.ts'

export interface ShownKey {
  /** The host's name in the inventory. */
  node: string
  /** The address at which it has shown the key. */
  host: string
  port: number
  /** The host's name in known_hosts. */
  name: string
  key: Buffer
  /** The known_hosts files that were searched. */
  files: readonly string[]
}

export type Refused = Exclude<HostKeyVerdict, { kind: 'known' | 'known-elsewhere' | 'unknown' }> | { kind: 'unknown' }

/** Words the error for a host key that is not trusted. `verdict.line` is the line of known_hosts that decided it. */
export function hostKeyRefusal(verdict: Refused, { node, host, port, name, key, files }: ShownKey): DeployError {
  const facts = { host: node, tried: `checking the host key of ${name}`, exitCode: exitCode.refused }
  const shown = `${keyType(key) ?? 'unknown'} ${fingerprint(key)}`
  const compare = `compare it with the output of \`ssh-keygen -lf /etc/ssh/ssh_host_${shortType(keyType(key))}_key.pub\` on the host’s console`
  switch (verdict.kind) {
    case 'revoked':
      return new HostKeyWrong({
        ...facts,
        message: `the host key is revoked in ${verdict.line.where}: ${shown}`,
        next: 'another machine may impersonate this host: ask the person who revoked the key',
      })
    case 'changed': {
      const { line, twin: lineOfOtherAddress } = verdict
      return new HostKeyWrong({
        ...facts,
        code: 'host-key-changed',
        message:
          line.type === keyType(key)
            ? 'the host key has CHANGED: another machine may impersonate this host, or the host was reinstalled'
            : `the host key has CHANGED from ${line.type} to ${keyType(key)}: sshd may have another HostKey setting now, the host was reinstalled, or another machine impersonates it`,
        answered: [
          `${line.where} holds ${line.type} ${fingerprint(line.key)}`,
          `the host showed ${shown}${lineOfOtherAddress === undefined ? '' : `, which ${lineOfOtherAddress.where} holds for ${node} at another address`}`,
        ].join('\n'),
        next: [compare, `if the new key is right: ${removeKeyCommand(name, line.where)}`],
      })
    }
    case 'another-host': {
      const { line } = verdict
      return new DeployError({
        ...facts,
        code: 'host-key-of-another',
        message: `the host that answers at ${name} is not ${node}: it has another host key`,
        answered: [
          `${line.where} holds ${line.type} ${fingerprint(line.key)} for ${node} at ${verdict.name}`,
          `the host at ${name} showed ${shown}`,
        ].join('\n'),
        next: [
          `find out which host has ${host} now, and use the real address of ${node}`,
          `if ${node} was reinstalled, this is not a change of address: its data may be lost like its host key`,
          `if only its host key was replaced: ${compare}, then ${removeKeyCommand(verdict.name, line.where)}`,
        ],
      })
    }
    case 'certificate':
      return new DeployError({
        ...facts,
        message: `${verdict.line.where} trusts this host through a certificate authority, but the ssh2 library does not support host certificates`,
        answered: `the host showed ${shown}`,
        next: [
          `set ${byOpenSsh}: the installed ssh can check the certificate`,
          `or add the host’s own key to known_hosts: ssh-keyscan -p ${port} ${host}`,
        ],
      })
    case 'unknown':
      return new DeployError({
        ...facts,
        code: 'host-key-unknown',
        message: `the host key is not known: ${shown}`,
        answered: files.length === 0 ? 'no known_hosts file is given' : `not in ${files.join(', ')}`,
        next: [compare, ...trustAdvice(files)],
      })
  }
}

function removeKeyCommand(name: string, where: string): string {
  return `ssh-keygen -R '${name}' -f ${where.replace(/:\d+$/, '')}`
}

/** Returns the type as in the name of sshd's key file, such as `ed25519`. */
function shortType(type: string | undefined): string {
  return type?.startsWith('ecdsa') === true ? 'ecdsa' : (type ?? '').replace(/^ssh-/, '')
}
