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

/**
 * Reads the key files that the inventory's `ssh.key` names, in their order. Asks for the passphrase only if a key is
 * encrypted and no agent holds it.
 */
export async function readIdentities(
  target: SshTarget,
  agentKeyList: readonly AgentKey[],
  reveal: RevealSecret,
): Promise<Identity[]> {
  const identities: Identity[] = []
  for (const file of target.key) identities.push(await readIdentity(file, target, agentKeyList, reveal))
  return identities
}

async function readIdentity(
  configuredPath: string,
  target: SshTarget,
  agentKeyList: readonly AgentKey[],
  reveal: RevealSecret,
): Promise<Identity> {
  const file = expandHome(configuredPath)
  const unusable = (why: string, next?: string): Identity & { kind: 'unusable' } => ({
    kind: 'unusable',
    file: configuredPath,
    why,
    ...(next !== undefined && { next }),
  })
  /** Looks for a public key (`blob`, in SSH's binary form) among those keys of the agent that ssh2 can use. */
  const inAgent = (blob: Buffer | undefined): Identity | undefined => {
    const key = blob && agentKeyList.find((one) => one.blob.equals(blob))
    return key?.key && { kind: 'agent', file: configuredPath, key }
  }
  let pem: Buffer
  try {
    pem = withoutUtf16(await readUserFile(file, { what: 'an SSH key', maxMiB: 1 }))
  } catch (error) {
    if (error instanceof DeployError) return unusable('too large for a key')
    const isMissing = error instanceof Error && 'code' in error && error.code === 'ENOENT'
    return inAgent(await readPublicKeyFile(file)) ?? unusable(isMissing ? 'no such file' : 'cannot be read')
  }
  const header = openSshHead(pem)
  const blob = header?.blob ?? publicBlob(pem)
  // Without a readable key, take the first word, which is the type in a `.pub` file.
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
    return unusable('a PuTTY key of version 3', convertPuttyKey(configuredPath))
  if (type === 'ssh-ed25519' && !hasCurve('ed25519'))
    return unusable(
      'an Ed25519 key, which FIPS mode forbids here',
      'create and authorize another key: ssh-keygen -t ecdsa',
    )
  const withoutPassphrase = parse(pem)
  if (!(withoutPassphrase instanceof Error)) return { kind: 'key', file: configuredPath, key: withoutPassphrase }
  // ssh2 cannot read PKCS#8, so advise a conversion. Not for Ed25519 keys, which begin with `MC4C…`: ssh-keygen cannot
  // read those in this format either.
  if (/^-----BEGIN (ENCRYPTED )?PRIVATE KEY-----\s+(?!MC4CAQAwBQYDK2Vw)/m.test(pem.toString('latin1')))
    return unusable('a key in PKCS#8 format', `convert the key to OpenSSH’s format: ssh-keygen -p -f ${configuredPath}`)
  if (!isEncrypted(pem, header?.cipher))
    return unusable(`not a private key that ssh2 can read (${withoutPassphrase.message})`)
  const agentIdentity = inAgent(blob ?? (await readPublicKeyFile(file)))
  if (agentIdentity !== undefined) return agentIdentity
  if (pem.includes('Proc-Type: 4,ENCRYPTED') && !getHashes().includes('md5'))
    return unusable(
      'encrypted with the help of MD5, which FIPS mode forbids',
      `on a machine without FIPS mode, convert the key: ssh-keygen -p -f ${configuredPath}`,
    )
  if (target.passphrase === undefined)
    return { ...unusable('encrypted, but `passphrase` is not set'), isEncrypted: true }
  const decrypted = parse(pem, (await reveal(target.passphrase)).reveal())
  return decrypted instanceof Error
    ? { ...unusable('encrypted, but the passphrase is wrong'), isEncrypted: true }
    : { kind: 'key', file: configuredPath, key: decrypted }
}

/** Returns the advice on how to convert a PuTTY key. */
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

/**
 * Reads the cipher and the public key from the unencrypted header of an OpenSSH private key. ssh2 does not report the
 * type of a key that it does not support. Each field of the header is a 4-byte length and that many bytes.
 */
function openSshHead(pem: Buffer): { cipher: string; blob: Buffer | undefined } | undefined {
  const body = /-----BEGIN OPENSSH PRIVATE KEY-----([\s\S]+?)-----END/.exec(pem.toString('latin1'))?.[1]
  if (body === undefined) return undefined
  const bytes = Buffer.from(body, 'base64')
  let offset = 'openssh-key-v1\0'.length
  if (offset + 4 > bytes.length) return undefined
  const cipher = bytes.toString('latin1', offset + 4, offset + 4 + bytes.readUInt32BE(offset))
  // Skip the cipher, the kdf and its options; then the number of keys, which precedes the first public key
  for (let field = 0; field < 3 && offset + 4 <= bytes.length; field++) offset += 4 + bytes.readUInt32BE(offset)
  offset += 4
  const blob =
    offset + 4 <= bytes.length ? bytes.subarray(offset + 4, offset + 4 + bytes.readUInt32BE(offset)) : undefined
  return { cipher, blob }
}

/** Reads the key from the text of a file like `id_ed25519.pub`. */
function publicBlob(text: Buffer): Buffer | undefined {
  const [, base64] = /^[\w@.-]+ ([A-Za-z0-9+/]+=*)/.exec(text.toString('latin1')) ?? []
  return base64 === undefined ? undefined : Buffer.from(base64, 'base64')
}

async function readPublicKeyFile(file: string): Promise<Buffer | undefined> {
  return publicBlob(await readFile(`${file}.pub`).catch(() => Buffer.alloc(0)))
}
