import { readFile } from 'node:fs/promises'
import { dirname } from 'node:path'

import type { ServerHostKeyAlgorithm } from 'ssh2'

import { appendToFile, makeDirectory } from '#base/durable-files.ts'
import { DeployError, refusedError } from '#base/errors.ts'
import { expandHome } from '#base/home.ts'
import { decodeLoosely, encodeAppended, undecodable } from '#base/text-file.ts'
import { readUserFile } from '#base/user-file.ts'
import type { SshTarget } from '#inventory/model.ts'
import { fingerprint, keyType, knownHostName, matchesHost, parseKnownHosts, type KnownHost } from './entries.ts'
import { offer } from './host-key-algorithms.ts'
import { hostKeyRefusal } from './host-key-refusal.ts'
import { judgeHostKey, type KnownAddress } from './host-key-verdict.ts'

/** Asks the user, or a flag, whether to trust a host key that is not in known_hosts. */
export type ConfirmHostKey = (host: string, fingerprint: string, type: string) => Promise<boolean>

export type KnownHostsTarget = Pick<SshTarget, 'host' | 'port' | 'knownHosts' | 'hostKeyAlias'>

export interface HostKeyCheck {
  /** The host key algorithms to offer to the server, chosen by the keys that are known for it. */
  algorithms: ServerHostKeyAlgorithm[]
  /** Rejects if the key is not trusted. */
  verify(key: Buffer): Promise<void>
}

/**
 * Reads known_hosts, and returns the check of the key that this host will show. An unknown key is saved there if
 * `confirm` accepts it. `others` are further addresses of the same host: a key that is known for one is trusted too.
 */
export async function hostKeyCheck(
  node: string,
  address: KnownHostsTarget,
  confirm: ConfirmHostKey | undefined,
  others: readonly KnownHostsTarget[] = [],
): Promise<HostKeyCheck> {
  const { host, port } = address
  const [here, ...elsewhere] = await Promise.all([lookUpHostKeys(address), ...others.map(lookUpHostKeys)])
  const files = address.knownHosts.map(expandHome)
  const known = [here, ...elsewhere].flatMap(({ lines, portless }) => [...lines, ...portless])
  return {
    algorithms: offer(known),
    async verify(key) {
      const verdict = judgeHostKey(key, here, elsewhere)
      const [file] = files
      const line = `${here.name} ${keyType(key)} ${key.toString('base64')}`
      switch (verdict.kind) {
        case 'known':
          return
        case 'known-elsewhere':
          // The key is already trusted, so ignore a file that cannot be written
          if (file !== undefined) await remember(file, line).catch(() => {})
          return
        case 'unknown':
          if (confirm === undefined || !(await confirm(host, fingerprint(key), keyType(key) ?? '')))
            throw hostKeyRefusal({ kind: 'unknown' }, { node, host, port, name: here.name, key, files })
          if (file !== undefined)
            await remember(file, line).catch((cause: unknown) => {
              throw refusedError({
                host: node,
                message: `the key of ${host} cannot be saved in ${file}`,
                answered: cause instanceof Error ? cause.message : String(cause),
                next: 'make the file writable, or set another one in the inventory: ssh.knownHosts',
                cause,
              })
            })
          return
        default:
          throw hostKeyRefusal(verdict, { node, host, port, name: here.name, key, files })
      }
    },
  }
}

/** Finds the known_hosts lines of an address. `portless` are those without the port, which OpenSSH accepts too. */
export async function lookUpHostKeys({
  host,
  port,
  knownHosts,
  hostKeyAlias,
}: KnownHostsTarget): Promise<KnownAddress> {
  const name = hostKeyAlias?.toLowerCase() ?? knownHostName(host, port)
  const isNamed = (line: KnownHost): boolean => matchesHost(line, name)
  const isPortless = (line: KnownHost): boolean =>
    hostKeyAlias === undefined && matchesHost(line, knownHostName(host, 22))
  const isOfHost = (line: KnownHost): boolean => isNamed(line) || isPortless(line)
  const read = (await Promise.all(knownHosts.map((file) => readKnownHosts(expandHome(file), isOfHost)))).flat()
  return { name, lines: read.filter(isNamed), portless: read.filter(isPortless) }
}

async function readKnownHosts(file: string, isOfHost: (line: KnownHost) => boolean): Promise<KnownHost[]> {
  const bytes = await readUserFile(file, { what: 'known_hosts', maxMiB: 256 }).catch((error: unknown) => {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return Buffer.alloc(0)
    throw error instanceof DeployError ? error : refusedError({ message: `cannot read ${file}`, cause: error })
  })
  const text = decodeLoosely(bytes)
  const allLines = parseKnownHosts(text, file)
  // UTF-16 without a byte-order mark would match no host, and a changed key would pass for a new one.
  if (allLines.some(({ type }) => type.includes('\0'))) throw undecodable(file)
  const lines = allLines.filter(isOfHost)
  // As in OpenSSH, a lone CR does not end a line, so it can hide entries. Refuse the file only if it hides all keys of
  // this host: splitting at CR finds some, and none of them is in `lines`.
  const linesSplitAtCr = /\r[^\n]/.test(text) ? parseKnownHosts(text.replaceAll('\r', '\n'), file).filter(isOfHost) : []
  if (linesSplitAtCr.length === 0 || linesSplitAtCr.some(({ key }) => lines.some((line) => line.key.equals(key))))
    return lines
  throw refusedError({
    message: `${file} has line ends of old Macintosh programs (CR), which ssh does not read`,
    next: 'save it with the line ends of Unix (LF)',
  })
}

/** Appends a line to a known_hosts file, in the encoding that the file has. */
export async function remember(file: string, line: string): Promise<void> {
  makeDirectory(dirname(file), 0o700)
  const before = await readFile(file).catch(() => Buffer.alloc(0))
  const text = decodeLoosely(before)
  const added = `${text === '' || text.endsWith('\n') ? '' : '\n'}${line}\n`
  appendToFile(file, encodeAppended(before, added), 0o600)
}
