import { getHashes } from 'node:crypto'
import { readFile } from 'node:fs/promises'

import type { ParsedKey } from 'ssh2'
import ssh2 from 'ssh2'

import { hasCurve } from '#base/algorithms.ts'
import { DeployError } from '#base/errors.ts'
import { expandHome } from '#base/home.ts'
import { withoutUtf16 } from '#base/text-file.ts'
import { readUserFile } from '#base/user-file.ts'
import type { RevealSecret, SshTarget } from '#inventory/model.ts'
import { keyType } from '../known-hosts/entries.ts'
import type { AgentKey } from './agent.ts'

/** A key file that ssh2 can use, one whose key an agent holds, or an unusable one with the reason. */
export type Identity =
  | { kind: 'key'; file: string; key: ParsedKey }
  | { kind: 'agent'; file: string; key: AgentKey }
  /** `next`: how to make it usable, if there is a command for that. */
  | { kind: 'unusable'; file: string; why: string; next?: string; isEncrypted?: true }

/** The inventory setting that selects the installed OpenSSH, which supports more than the ssh2 library. */
export const byOpenSsh = "ssh: { transport: 'openssh' }"

/** Keeps the order of `ssh.key`. Asks for the passphrase only if a key is encrypted and no agent holds it. */
export async function readIdentities(
  target: SshTarget,
  held: readonly AgentKey[],
  reveal: RevealSecret,
): Promise<Identity[]> {
  const identities: Identity[] = []
  for (const file of target.key) identities.push(await readIdentity(file, target, held, reveal))
  return identities
}

async function readIdentity(
  name: string,
  target: SshTarget,
  held: readonly AgentKey[],
  reveal: RevealSecret,
): Promise<Identity> {
  const file = expandHome(name)
  const unusable = (why: string, next?: string): Identity & { kind: 'unusable' } => ({
    kind: 'unusable',
    file: name,
    why,
    ...(next !== undefined && { next }),
  })
  const inAgent = (blob: Buffer | undefined): Identity | undefined => {
    const key = blob && held.find((one) => one.blob.equals(blob))
    return key?.key && { kind: 'agent', file: name, key }
  }
  let pem: Buffer
  try {
    pem = withoutUtf16(await readUserFile(file, { what: 'an SSH key', maxMiB: 1 }))
  } catch (error) {
    if (error instanceof DeployError) return unusable('too large for a key')
    const isMissing = error instanceof Error && 'code' in error && error.code === 'ENOENT'
    return inAgent(await publicBeside(file)) ?? unusable(isMissing ? 'no such file' : 'cannot be read')
  }
  const head = openSshHead(pem)
  const blob = head?.blob ?? publicBlob(pem)
  const type = (blob && keyType(blob)) ?? pem.toString('latin1').split(' ', 1)[0] ?? ''
  if (type.startsWith('sk-'))
    return unusable(`a FIDO key (${type}), which the ssh2 library cannot use: set ${byOpenSsh}, or add a plain key`)
  if (type.endsWith('-cert-v01@openssh.com'))
    return unusable(
      `a certificate (${type}), which the ssh2 library cannot use: set ${byOpenSsh}, or authorize the plain key`,
    )
  if (/^(ssh|ecdsa)-/.test(pem.toString('latin1', 0, 6)))
    return inAgent(blob) ?? unusable('a public key, but no agent holds its private key')

  if (pem.toString('latin1', 0, 21) === 'PuTTY-User-Key-File-3')
    return unusable('a PuTTY key of version 3', convertPuttyKey(name))
  if (type === 'ssh-ed25519' && !hasCurve('ed25519'))
    return unusable(
      'an Ed25519 key, which FIPS mode forbids here',
      'create and authorize another key: ssh-keygen -t ecdsa',
    )
  const plain = parse(pem)
  if (!(plain instanceof Error)) return { kind: 'key', file: name, key: plain }
  // ssh-keygen cannot read Ed25519 keys in this format, which begin with these letters
  if (/^-----BEGIN (ENCRYPTED )?PRIVATE KEY-----\s+(?!MC4CAQAwBQYDK2Vw)/m.test(pem.toString('latin1')))
    return unusable('a key in PKCS#8 format', `convert the key to OpenSSH’s format: ssh-keygen -p -f ${name}`)
  if (!isEncrypted(pem, head?.cipher)) return unusable(`not a private key that ssh2 can read (${plain.message})`)
  const agents = inAgent(blob ?? (await publicBeside(file)))
  if (agents !== undefined) return agents
  if (pem.includes('Proc-Type: 4,ENCRYPTED') && !getHashes().includes('md5'))
    return unusable(
      'encrypted with the help of MD5, which FIPS mode forbids',
      `on a machine without FIPS mode, convert the key: ssh-keygen -p -f ${name}`,
    )
  if (target.passphrase === undefined)
    return { ...unusable('encrypted, but `passphrase` is not set'), isEncrypted: true }
  const decrypted = parse(pem, (await reveal(target.passphrase)).reveal())
  return decrypted instanceof Error
    ? { ...unusable('encrypted, but the passphrase is wrong'), isEncrypted: true }
    : { kind: 'key', file: name, key: decrypted }
}

export function convertPuttyKey(file: string): string {
  const converted = file.replace(/\.ppk$/i, '') + (file.toLowerCase().endsWith('.ppk') ? '' : '.openssh')
  return `convert the key to OpenSSH’s format, and set ssh.key to the new file: puttygen ${file} -O private-openssh -o ${converted}`
}

function parse(pem: Buffer, passphrase?: string): ParsedKey | Error {
  const parsed: ParsedKey | ParsedKey[] | Error = ssh2.utils.parseKey(pem, passphrase)
  if (parsed instanceof Error) return parsed
  const [key] = [parsed].flat()
  return key?.isPrivateKey() === true ? key : new Error('no private key in it')
}

/** Recognises the three formats that ssh2 reads: OpenSSH, PEM with a header, and PuTTY. */
function isEncrypted(pem: Buffer, cipher: string | undefined): boolean {
  if (cipher !== undefined) return cipher !== 'none'
  return /^(Proc-Type: 4,ENCRYPTED|Encryption: (?!none))/m.test(pem.toString('latin1'))
}

/** Reads the unencrypted header of an OpenSSH private key, as ssh2 does not report the type of an unsupported key. */
function openSshHead(pem: Buffer): { cipher: string; blob: Buffer | undefined } | undefined {
  const body = /-----BEGIN OPENSSH PRIVATE KEY-----([\s\S]+?)-----END/.exec(pem.toString('latin1'))?.[1]
  if (body === undefined) return undefined
  const bytes = Buffer.from(body, 'base64')
  let at = 'openssh-key-v1\0'.length
  if (at + 4 > bytes.length) return undefined
  const cipher = bytes.toString('latin1', at + 4, at + 4 + bytes.readUInt32BE(at))
  // Skip the cipher, the kdf and its options; then the number of keys, which precedes the first public key
  for (let field = 0; field < 3 && at + 4 <= bytes.length; field++) at += 4 + bytes.readUInt32BE(at)
  at += 4
  const blob = at + 4 <= bytes.length ? bytes.subarray(at + 4, at + 4 + bytes.readUInt32BE(at)) : undefined
  return { cipher, blob }
}

/** Reads the key from the text of a file like `id_ed25519.pub`. */
function publicBlob(text: Buffer): Buffer | undefined {
  const [, base64] = /^[\w@.-]+ ([A-Za-z0-9+/]+=*)/.exec(text.toString('latin1')) ?? []
  return base64 === undefined ? undefined : Buffer.from(base64, 'base64')
}

async function publicBeside(file: string): Promise<Buffer | undefined> {
  return publicBlob(await readFile(`${file}.pub`).catch(() => Buffer.alloc(0)))
}
