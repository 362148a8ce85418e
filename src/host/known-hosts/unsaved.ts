import { accessSync, constants, existsSync } from 'node:fs'

import { expandHome } from '#base/home.ts'
import { lookUpHostKeys, type KnownHostsTarget } from './host-key.ts'

/** Returns the known_hosts file and the host's name for it, if the file lacks the host's key and cannot be written. */
export async function unsavedHostKey(address: KnownHostsTarget): Promise<{ file: string; name: string } | undefined> {
  const [file] = address.knownHosts.map(expandHome)
  if (file === undefined || !isReadOnly(file)) return undefined
  const { name, lines, portless } = await lookUpHostKeys(address)
  return lines.length + portless.length > 0 ? undefined : { file, name }
}

function isReadOnly(file: string): boolean {
  try {
    accessSync(file, constants.W_OK)
    return false
  } catch {
    return existsSync(file)
  }
}
