import type { Integrity } from './compare-hashes.ts'

export function hashesText({ members }: Integrity): string {
  return members.map(({ name, hash, notSeen }) => `${name}: ${hash ?? notSeen}`).join('; ')
}
