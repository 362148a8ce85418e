import { DeployError } from '#base/errors.ts'
import { clientPrograms } from '#etcd/client-programs.ts'
import { prefixRange } from '#etcd/kv/model.ts'
import { compareVersions } from '#etcd/releases/versions.ts'
import type { Auth, NodeName } from '#inventory/model.ts'
import { usersOfProgram } from '#inventory/program-users.ts'
import { openKv } from '#session/kv/open.ts'
import type { Session } from '#session/session.ts'
import { cleanLine } from '#ui/text.ts'

// A signed token carries the revision of the users, and etcd rejects it after any change of a user or role. Old releases
// of Patroni then keep their token: all their writes fail, and the next restart of a member demotes their primary.

const { patroni } = clientPrograms
const { renewsTokenSince: fixedVersion = '', prefix = '' } = patroni

export const oldPatroniCaveat = `with signed tokens, Patroni before ${fixedVersion} must be restarted after each change of users or roles`

export function hasPatroniUser(auth: Auth | undefined): boolean {
  return auth !== undefined && usersOfProgram(auth, patroni).some(([, { password }]) => password !== undefined)
}

/** Warns before the members get signed tokens, or before a change of users outdates these tokens. */
export async function warnOfOldPatroni(session: Session, member: NodeName, before: 'tokens' | 'users'): Promise<void> {
  const old = oldPatroniMembers(await readMemberKeys(session, member))
  // If no Patroni has stored its version, warn whenever the inventory has a user for Patroni.
  if (old === undefined ? !hasPatroniUser(session.cluster.auth) : old.length === 0) return
  const who = `Patroni before ${fixedVersion}${old === undefined ? '' : ` (${old.slice(0, 10).join(', ')})`}`
  const when =
    before === 'tokens' ? 'with signed tokens, each change of users or roles' : 'this change of users or roles'
  const remedy =
    before === 'tokens'
      ? "or keep etcd's simple tokens: set auth-token to 'simple' in settings"
      : 'or afterwards: patronictl pause --wait, restart each Patroni, patronictl resume'
  session.emit({
    type: 'warning',
    code: 'client-keeps-old-token',
    message: `${when} makes all writes of ${who} fail until its restart, which can demote its primary`,
    next: [`upgrade Patroni to ${fixedVersion} or later first`, remedy],
  })
}

/**
 * Names the members of Patroni that are too old. Each stores its version in its key. Returns undefined if no key has a
 * version.
 */
export function oldPatroniMembers(members: readonly { key: Buffer; value: Buffer }[]): string[] | undefined {
  const known = members.flatMap(({ key, value }) => {
    const version = /"version": ?"(\d{1,3}\.\d{1,3}\.\d{1,3})"/.exec(value.toString())?.[1]
    return version === undefined ? [] : [{ name: cleanLine(key.toString(), 100), version }]
  })
  if (known.length === 0) return undefined
  return known
    .filter(({ version }) => compareVersions(version, fixedVersion) < 0)
    .map(({ name, version }) => `${name}: ${version}`)
}

/**
 * Reads the keys that Patroni's members store in etcd. Returns none after a failure, which only makes the warning less
 * precise.
 */
async function readMemberKeys(session: Session, member: NodeName): Promise<{ key: Buffer; value: Buffer }[]> {
  try {
    const kv = await openKv(session, member)
    const { kvs } = await kv.range(prefixRange(Buffer.from(prefix)), { limit: 2000 }).finally(() => kv.close())
    return kvs.filter(({ key, value }) => key.includes('/members/') && value.includes('"conn_url"'))
  } catch (error) {
    if (session.signal.aborted || !(error instanceof DeployError)) throw error
    return []
  }
}
