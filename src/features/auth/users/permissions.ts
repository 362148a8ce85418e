import type { Permission } from '#etcd/snapshot/auth-store.ts'
import { accesses } from '#inventory/auth-names.ts'
import type { Keys, RoleOptions } from '#inventory/define.ts'

export type { Permission }

/** A range of keys as etcd stores it: from `key` up to, but without, `end`. An empty `end` means the single key. */
type Range = Omit<Permission, 'access'>

/** As `end`, a zero byte means that the range has no end. As `key`, it is the lowest key. */
const zero = Buffer.of(0)

/** Returns one permission for each range, as etcd keeps no second one. */
export function permissionsOf(role: RoleOptions): Permission[] {
  return mergedPermissions(
    accesses.flatMap((access) => (role[access] ?? []).map((keys) => ({ access, ...rangeOf(keys) }))),
  )
}

/** Joins the permissions for the same range. Two different accesses give `readWrite`. */
export function mergedPermissions(permissions: readonly Permission[]): Permission[] {
  const byRange = new Map<string, Permission>()
  for (const permission of permissions) {
    const id = `${permission.key.toString('hex')}-${permission.end.toString('hex')}`
    const { access } = byRange.get(id) ?? permission
    byRange.set(id, access === permission.access ? permission : { ...permission, access: 'readWrite' })
  }
  return [...byRange.values()]
}

export function isSameRange(one: Range, other: Range): boolean {
  return one.key.equals(other.key) && one.end.equals(other.end)
}

/** Whether a single permission includes all keys with this prefix. */
export function coversPrefix({ key, end }: Range, prefix: string): boolean {
  const wanted = rangeOf(prefix)
  return key.compare(wanted.key) <= 0 && (end.equals(zero) || end.compare(wanted.end) >= 0)
}

/** Returns the range in the words of the inventory. Bytes that are no text do not survive: see `isRangeWritableAsText`. */
export function rangeAsKeys({ key, end }: Range): Keys {
  if (end.length === 0) return { key: key.toString() }
  if (end.equals(zero)) return key.length === 0 || key.equals(zero) ? '' : { from: key.toString() }
  return end.equals(prefixEnd(key)) ? key.toString() : { from: key.toString(), to: end.toString() }
}

/** Whether the inventory and a command line can name this range. */
export function isRangeWritableAsText(range: Range): boolean {
  const keys = rangeAsKeys(range)
  const texts = typeof keys === 'string' ? [keys] : Object.values(keys)
  return keys === '' || (isSameRange(rangeOf(keys), range) && !/\p{Cc}/u.test(texts.join('')))
}

/** Returns the flags and the last arguments of `etcdctl role grant-permission` and `revoke-permission`. */
export function rangeArguments(range: Range): { flags: string[]; keys: string[] } {
  const keys = rangeAsKeys(range)
  if (typeof keys === 'string') return { flags: ['--prefix'], keys: [keys] }
  if ('key' in keys) return { flags: [], keys: [keys.key] }
  return keys.to === undefined
    ? { flags: ['--from-key'], keys: [keys.from] }
    : { flags: [], keys: [keys.from, keys.to] }
}

/** `read and write the prefix /service/` */
export function permissionText({ access, ...range }: Permission): string {
  return `${access === 'readWrite' ? 'read and write' : access} ${keysText(rangeAsKeys(range))}`
}

function keysText(keys: Keys): string {
  if (typeof keys === 'string') return keys === '' ? 'all keys' : `the prefix ${keys}`
  if ('key' in keys) return `the key ${keys.key}`
  return `the keys from ${keys.from}${keys.to === undefined ? ' on' : ` up to ${keys.to}`}`
}

function rangeOf(keys: Keys): Range {
  if (keys === '') return { key: zero, end: zero }
  if (typeof keys === 'string') return { key: Buffer.from(keys), end: prefixEnd(Buffer.from(keys)) }
  if ('key' in keys) return { key: Buffer.from(keys.key), end: Buffer.of() }
  return { key: Buffer.from(keys.from), end: keys.to === undefined ? zero : Buffer.from(keys.to) }
}

/** The lowest key after all keys with this prefix. */
function prefixEnd(prefix: Buffer): Buffer {
  const last = prefix.findLastIndex((byte) => byte < 0xff)
  return last === -1 ? zero : Buffer.of(...prefix.subarray(0, last), (prefix[last] ?? 0) + 1)
}
