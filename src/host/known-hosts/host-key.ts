import { readFile } from 'node:fs/promises'
import { dirname } from 'node:path'

import type { ServerHostKeyAlgorithm } from 'ssh2'

import { appendToFile, makeDirectory } from '#base/durable-files.ts'
import { refusedError } from '#base/errors.ts'
import { expandHome } from '#base/home.ts'
import { encodeLike, withoutUtf16 } from '#base/text-file.ts'
import type { SshTarget } from '#inventory/model.ts'
import { fingerprint, keyType, knownHostName, matchesHost, parseKnownHosts, type KnownHost } from './entries.ts'
import { offer } from './host-key-algorithms.ts'
import { refusal } from './host-key-refusal.ts'
import { judge, type KnownPlace } from './host-key-verdict.ts'

/** Asks the user, or a flag, whether to trust a host key that is not in known_hosts. */
export type ConfirmHostKey = (host: string, fingerprint: string, type: string) => Promise<boolean>

export type Place = Pick<SshTarget, 'host' | 'port' | 'knownHosts' | 'hostKeyAlias'>

export interface HostKeyCheck {
  algorithms: ServerHostKeyAlgorithm[]
  /** Rejects if the key is not trusted. */
  verify(key: Buffer): Promise<void>
}

/** `others` are further addresses of the same host: a key that is known for one of them is trusted here too. */
export async function hostKeyCheck(
  node: string,
  place: Place,
  confirm: ConfirmHostKey | undefined,
  others: readonly Place[] = [],
): Promise<HostKeyCheck> {
  const { host, port } = place
  const [here, ...elsewhere] = await Promise.all([lookUp(place), ...others.map(lookUp)])
  const files = place.knownHosts.map(expandHome)
  const known = [here, ...elsewhere].flatMap(({ lines, portless }) => [...lines, ...portless])
  return {
    algorithms: offer(known),
    async verify(key) {
      const verdict = judge(key, here, elsewhere)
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
            throw refusal({ kind: 'unknown' }, { node, host, port, name: here.name, key, files })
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
          throw refusal(verdict, { node, host, port, name: here.name, key, files })
      }
    },
  }
}

export async function lookUp({ host, port, knownHosts, hostKeyAlias }: Place): Promise<KnownPlace> {
  const read = (await Promise.all(knownHosts.map(expandHome).map(readKnownHosts))).flat()
  const name = hostKeyAlias?.toLowerCase() ?? knownHostName(host, port)
  return {
    name,
    lines: read.filter((line) => matchesHost(line, name)),
    portless: hostKeyAlias === undefined ? read.filter((line) => matchesHost(line, knownHostName(host, 22))) : [],
  }
}

async function readKnownHosts(file: string): Promise<KnownHost[]> {
  try {
    return parseKnownHosts(withoutUtf16(await readFile(file)).toString(), file)
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return []
    throw refusedError({ message: `cannot read ${file}`, cause: error })
  }
}

export async function remember(file: string, line: string): Promise<void> {
  makeDirectory(dirname(file), 0o700)
  const before = await readFile(file).catch(() => Buffer.alloc(0))
  const text = withoutUtf16(before).toString()
  const added = `${text === '' || text.endsWith('\n') ? '' : '\n'}${line}\n`
  appendToFile(file, encodeLike(before, added, 'appended'), 0o600)
}
