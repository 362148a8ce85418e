import { generateKeyPairSync, getHashes } from 'node:crypto'

// In FIPS mode, OpenSSL lacks these algorithms. Which ones depends on its release, so each is tried.

export function hasBlake2b(): boolean {
  return getHashes().includes('blake2b512')
}

export function hasCurve(curve: 'x25519' | 'ed25519'): boolean {
  return (curves[curve] ??= canGenerate(curve))
}

const curves: Partial<Record<string, boolean>> = {}

function canGenerate(curve: 'x25519' | 'ed25519'): boolean {
  try {
    if (curve === 'x25519') generateKeyPairSync('x25519')
    else generateKeyPairSync('ed25519')
    return true
  } catch {
    return false
  }
}
