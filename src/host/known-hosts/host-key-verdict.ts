import { keyType, type KnownHost } from './entries.ts'
import { isUsable } from './host-key-algorithms.ts'

/** The known_hosts lines of a host at one address. */
export interface KnownAddress {
  /** The host's name in known_hosts. */
  name: string
  lines: readonly KnownHost[]
  /** Lines without the port. Like OpenSSH, accept them for another port if the key is the same. */
  portless: readonly KnownHost[]
}

export type HostKeyVerdict =
  | { kind: 'known' | 'known-elsewhere' | 'unknown' }
  | { kind: 'revoked' | 'certificate'; line: KnownHost }
  /** `twin`: the line that has the shown key for another address of the same host. */
  | { kind: 'changed'; line: KnownHost; twin: KnownHost | undefined }
  | { kind: 'another-host'; line: KnownHost; name: string }

/** Judges the key that a host shows at one address, also by the known_hosts lines of its other addresses. */
export function judgeHostKey(key: Buffer, here: KnownAddress, elsewhere: readonly KnownAddress[]): HostKeyVerdict {
  const revoked = [here, ...elsewhere]
    .flatMap(allLines)
    .find((line) => line.marker === 'revoked' && line.key.equals(key))
  if (revoked !== undefined) return { kind: 'revoked', line: revoked }
  if (lineWithKey(key, here) !== undefined) return { kind: 'known' }
  const [twin] = elsewhere.flatMap((address) => lineWithKey(key, address) ?? [])
  const changed = lineWithOtherKey(key, here)
  if (changed !== undefined) return { kind: 'changed', line: changed, twin }
  if (twin !== undefined) return { kind: 'known-elsewhere' }
  for (const address of elsewhere) {
    const line = lineWithOtherKey(key, address)
    if (line !== undefined) return { kind: 'another-host', line, name: address.name }
  }
  const authority = here.lines.find((line) => line.marker === 'cert-authority')
  return authority === undefined ? { kind: 'unknown' } : { kind: 'certificate', line: authority }
}

function allLines({ lines, portless }: KnownAddress): KnownHost[] {
  return [...lines, ...portless]
}

function lineWithKey(key: Buffer, address: KnownAddress): KnownHost | undefined {
  return allLines(address).find((line) => line.marker === 'none' && line.key.equals(key))
}

/** A key of a new type is a change too: the known types were offered first, so the host no longer has those keys. */
function lineWithOtherKey(key: Buffer, { lines }: KnownAddress): KnownHost | undefined {
  const plain = lines.filter((line) => line.marker === 'none')
  return plain.find((line) => line.type === keyType(key)) ?? plain.find((line) => isUsable(line.type))
}
