import { quoted } from './network/address.ts'

/** The name of etcd's own user and role, which may do everything. */
export const root = 'root'

export const defaultTokenTtl = '1h'

export const accesses = ['read', 'write', 'readWrite'] as const

/** Checks the name of a user or role. It may be any common name of a certificate, such as `system:apiserver`. */
export function authNameProblem(name: string): string | undefined {
  if (name === '') return 'is empty'
  if (name.length > 256) return `a name has at most 256 characters, this one has ${name.length}`
  if (name === '__proto__') return `${quoted(name)} cannot be a name`
  if (/\p{Cc}/u.test(name)) return 'contains control characters'
  return name.trim() === name ? undefined : `${quoted(name)} begins or ends with a space`
}

export function keyProblem(key: string): string | undefined {
  if (key.length > 4096) return `a key has at most 4096 characters here, this one has ${key.length}`
  return /\p{Cc}/u.test(key) || !key.isWellFormed() ? 'contains control characters' : undefined
}
