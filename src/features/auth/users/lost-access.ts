import { root } from '#inventory/auth-names.ts'
import type { Auth } from '#inventory/model.ts'
import { permissionsOf, permissionText, type Permission } from './permissions.ts'
import type { CurrentAuth } from './read.ts'

/** Describes what the users of etcd may do now, and no longer with the roles of the inventory. Ignores deletions. */
export function lostAccess(auth: Auth, currentAuth: CurrentAuth): string[] {
  const declared = new Map(Object.entries(auth.roles).map(([name, role]) => [name, permissionsOf(role)]))
  const users = new Map(Object.entries(auth.users))
  return [...currentAuth.users].flatMap(([user, before]) => {
    const after = users.get(user)?.roles ?? before
    if (user === root || after.includes(root)) return []
    if (before.includes(root)) return `take the role root from ${user}`
    const remaining = after.flatMap((role) => declared.get(role) ?? currentAuth.roles.get(role) ?? [])
    const readable = spansOf(remaining, 'write')
    const writable = spansOf(remaining, 'read')
    return before
      .flatMap((role) => currentAuth.roles.get(role) ?? [])
      .flatMap((permission) => {
        const losesRead = permission.access !== 'write' && !covers(readable, permission)
        const losesWrite = permission.access !== 'read' && !covers(writable, permission)
        if (!losesRead && !losesWrite) return []
        const access = losesRead && losesWrite ? 'readWrite' : losesRead ? 'read' : 'write'
        return `no longer let ${user} ${permissionText({ ...permission, access })}`
      })
  })
}

/** Keys in hex, which sorts like bytes. `to` is not included. */
interface Span {
  from: string
  to: string
}

/** The key ranges of all permissions except those with the access `without`. Joins ranges that overlap or touch. */
function spansOf(permissions: readonly Permission[], without: Permission['access']): Span[] {
  const spans = permissions.filter(({ access }) => access !== without).map(spanOf)
  const joined: Span[] = []
  for (const span of spans.toSorted((a, b) => Number(a.from > b.from) - Number(a.from < b.from))) {
    const last = joined.at(-1)
    if (last === undefined || last.to < span.from) joined.push(span)
    else if (last.to < span.to) last.to = span.to
  }
  return joined
}

function covers(spans: readonly Span[], permission: Permission): boolean {
  const { from, to } = spanOf(permission)
  return spans.some((span) => span.from <= from && to <= span.to)
}

/**
 * The range as a span. A single key ends before itself plus a zero byte. No key is empty, so the lowest one is a zero
 * byte.
 */
function spanOf({ key, end }: Permission): Span {
  const from = key.toString('hex') || '00'
  const to = end.toString('hex')
  return { from, to: to === '' ? `${from}00` : to === '00' ? afterAllKeys : to }
}

/** Sorts after every hex digit. */
const afterAllKeys = 'g'
