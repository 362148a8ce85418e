import { randomBytes } from 'node:crypto'

import pLimit from 'p-limit'

import type { Secret } from '#base/secret.ts'
import { scrypt } from './scrypt.ts'

/** The slow hash of a password as `pki/` stores it. A run computes it only once for each salt. */
export function hashOf(password: Secret, salt = randomBytes(16).toString('hex')): Promise<string> {
  return hashesOf(password).getOrInsertComputed(salt, async () => {
    const hash = await limit(scrypt, password.reveal(), salt)
    return `scrypt:${salt}:${hash.toString('hex')}`
  })
}

export async function isHashOf(password: Secret, hash: string): Promise<boolean> {
  return (await hashOf(password, saltOf(hash))) === hash
}

/** For a caller that has proved in another way that this is the password's hash. */
export function rememberHash(password: Secret, hash: string): void {
  hashesOf(password).set(saltOf(hash) ?? '', Promise.resolve(hash))
}

export function saltOf(hash: string): string | undefined {
  return hash.split(':')[1]
}

const known = new WeakMap<Secret, Map<string, Promise<string>>>()

function hashesOf(password: Secret): Map<string, Promise<string>> {
  return known.getOrInsertComputed(password, () => new Map())
}

/** Node.js has four threads for such work. One stays free, or reading a file would wait for all hashes. */
const limit = pLimit(3)
