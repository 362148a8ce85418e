import { keyType, type KnownHost } from './entries.ts'
import { isUsable } from './host-key-algorithms.ts'

/** The known_hosts lines of a host at one address. */
export interface KnownPlace {
  /** The host's name in known_hosts. */
  name: string
  lines: readonly KnownHost[]
  /** Lines without the port. Like OpenSSH, accept them for another port if the key is the same. */
  portless: readonly KnownHost[]
}

export type Verdict =
  | { kind: 'known' | 'known-elsewhere' | 'unknown' }
  | { kind: 'revoked' | 'certificate'; line: KnownHost }
  /** `twin`: the line that has the shown key for another address of the same host. */
  | { kind: 'changed'; line: KnownHost; twin: KnownHost | undefined }
  | { kind: 'another-host'; line: KnownHost; name: string }

/** Judges the key that a host shows at one address, also by the known_hosts lines of its other addresses. */
export function judge(key: Buffer, here: KnownPlace, elsewhere: readonly KnownPlace[]): Verdict {
  const revoked = [here, ...elsewhere].flatMap(all).find((line) => line.marker === 'revoked' && line.key.equals(key))
  if (revoked !== undefined) return { kind: 'revoked', line: revoked }
  if (holding(key, here) !== undefined) return { kind: 'known' }
  const [twin] = elsewhere.flatMap((place) => holding(key, place) ?? [])
  const changed = different(key, here)
  if (changed !== undefined) return { kind: 'changed', line: changed, twin }
  if (twin !== undefined) return { kind: 'known-elsewhere' }
  for (const place of elsewhere) {
    const line = different(key, place)
    if (line !== undefined) return { kind: 'another-host', line, name: place.name }
  }
  const authority = here.lines.find((line) => line.marker === 'cert-authority')
  return authority === undefined ? { kind: 'unknown' } : { kind: 'certificate', line: authority }
}

function all({ lines, portless }: KnownPlace): KnownHost[] {
  return [...lines, ...portless]
}

function holding(key: Buffer, place: KnownPlace): KnownHost | undefined {
  return all(place).find((line) => line.marker === 'none' && line.key.equals(key))
}

/** A key of a new type is a change too: the known types were offered first, so the host no longer has those keys. */
function different(key: Buffer, { lines }: KnownPlace): KnownHost | undefined {
  const plain = lines.filter((line) => line.marker === 'none')
  return plain.find((line) => line.type === keyType(key)) ?? plain.find((line) => isUsable(line.type))
}
