import { z } from 'zod'

import { clientPrograms } from '#etcd/client-programs.ts'
import { maxLockTtlS, type Lock } from '#etcd/snapshot/locks.ts'

const patroniPrefix = clientPrograms.patroni.prefix ?? ''

/**
 * Selects the keys that `patroniAtRisk` needs from the running etcd. `locks` are known keys with a short lease, which
 * show where Patroni runs. Its default prefix is always read, as a Patroni cluster may be newer than the restored data.
 */
export function patroniKeys(locks: readonly Lock[]): { prefixes: string[]; pattern: RegExp } {
  const others = patroniScopes(locks).filter((scope) => !scope.startsWith(patroniPrefix))
  return { prefixes: [patroniPrefix, ...others], pattern: /\/(leader|config|members\/[^/]+)$/ }
}

/** Finds the prefix of each cluster of Patroni, such as `/service/db/`. */
export function patroniScopes(keys: Iterable<Lock>): string[] {
  const scopes = [...keys].flatMap(({ key, value, lease }) => {
    const [, scope = '', name] = /^(\/.+\/)(leader|config|members\/[^/]+)$/.exec(key) ?? []
    if (name === 'config') return value.includes('"loop_wait"') ? [scope] : []
    const isPatroni = name === 'leader' ? key.startsWith(patroniPrefix) : value.includes('"conn_url"')
    return name !== undefined && lease !== 0n && isPatroni ? [scope] : []
  })
  return [...new Set(scopes)].toSorted()
}

/** A running cluster of Patroni whose leader would lose its lock. */
export interface PatroniAtRisk {
  scope: string
  /** Set if it is paused: the time after which the keys of stopped members have expired. */
  pausedTtlS?: number
}

/**
 * Finds the Patroni clusters with replicas whose leader key is not among the locks that the restore keeps. Without that
 * key, all members race for it, and judge by the restored `status` and `sync`. The primary has often demoted itself
 * during the outage, and does not answer while it restarts. Then a replica wins, however far it lags.
 */
export function patroniAtRisk(present: ReadonlyMap<string, Lock>, kept: readonly Lock[]): PatroniAtRisk[] {
  return patroniScopes(present.values()).flatMap((scope) => {
    const members = [...present.keys()].filter((key) => key.startsWith(`${scope}members/`))
    if (members.length < 2 || kept.some(({ key }) => key === `${scope}leader`)) return []
    const { pause, ttl = 30 } = settingsIn(present.get(`${scope}config`)?.value)
    return [{ scope, ...(pause === true && { pausedTtlS: Math.min(ttl, maxLockTtlS) }) }]
  })
}

const settings = z.object({ pause: z.boolean().optional(), ttl: z.coerce.number().positive().optional() })

function settingsIn(text = '{}'): z.infer<typeof settings> {
  try {
    return settings.parse(JSON.parse(text))
  } catch {
    return {}
  }
}
