import type { AuthStore, Permission } from '#etcd/snapshot/auth-store.ts'
import { unreadHash } from './hashes.ts'

/** Describes what `to` has instead of `from`. Empty if every client may do the same with both. */
export function changeLines(from: AuthStore, to: AuthStore): string[] {
  const groups = {
    'users that are added': onlyIn(to.users, from.users),
    'users that are left out': onlyIn(from.users, to.users),
    'users that get other roles': differing(from.users, to.users, (a, b) => isSame(a.roles, b.roles)),
    'passwords that do not come back': differing(from.users, to.users, (a, b) => [a.hash, unreadHash].includes(b.hash)),
    'roles that are added': onlyIn(to.roles, from.roles),
    'roles that are left out': onlyIn(from.roles, to.roles),
    'roles that get other permissions': differing(from.roles, to.roles, (a, b) => isSame(a.map(idOf), b.map(idOf))),
  }
  return [
    ...(from.isOn === to.isOn ? [] : [`authentication is turned ${to.isOn ? 'on' : 'off'}`]),
    ...Object.entries(groups).flatMap(([title, names]) => (names.length === 0 ? [] : `${title}: ${listed(names)}`)),
  ]
}

type Named<T> = ReadonlyMap<string, T>

function onlyIn<T>(one: Named<T>, other: Named<T>): string[] {
  return [...one.keys()].filter((name) => !other.has(name))
}

function differing<T>(from: Named<T>, to: Named<T>, isEqual: (from: T, to: T) => boolean): string[] {
  return [...from].filter(([name, value]) => !isEqual(value, to.get(name) ?? value)).map(([name]) => name)
}

function isSame(one: readonly string[], other: readonly string[]): boolean {
  return JSON.stringify(one.toSorted()) === JSON.stringify(other.toSorted())
}

function idOf({ access, key, end }: Permission): string {
  return `${access} ${key.toString('hex')} ${end.toString('hex')}`
}

function listed(names: readonly string[]): string {
  const shown = names.slice(0, 20).map((name) => name.slice(0, 100))
  return `${shown.join(', ')}${names.length > shown.length ? ` and ${names.length - shown.length} more` : ''}`
}
