import type { ServerHostKeyAlgorithm } from 'ssh2'

import { hasCurve } from '#base/algorithms.ts'
import type { KnownHost } from './entries.ts'

/** Whether the ssh2 library can check a host key of this type. */
export function isUsable(type: string): boolean {
  return type in algorithmsByKeyType && (type !== 'ssh-ed25519' || hasCurve('ed25519'))
}

/** Puts the types of the known keys first. Otherwise the host might show a key that is not in known_hosts. */
export function offer(known: readonly KnownHost[]): ServerHostKeyAlgorithm[] {
  const types = known.filter((line) => line.marker === 'none').map((line) => line.type)
  return [
    ...new Set(
      [...types, ...Object.keys(algorithmsByKeyType)]
        .filter(isUsable)
        .flatMap((type) => algorithmsByKeyType[type] ?? []),
    ),
  ]
}

const algorithmsByKeyType: Record<string, ServerHostKeyAlgorithm[]> = {
  'ssh-ed25519': ['ssh-ed25519'],
  'ecdsa-sha2-nistp256': ['ecdsa-sha2-nistp256'],
  'ecdsa-sha2-nistp384': ['ecdsa-sha2-nistp384'],
  'ecdsa-sha2-nistp521': ['ecdsa-sha2-nistp521'],
  'ssh-rsa': ['rsa-sha2-512', 'rsa-sha2-256', 'ssh-rsa'],
}
