import { randomBytes } from 'node:crypto'

import { DeployError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { suggest } from '#base/suggest.ts'
import type { AuthChange } from '#etcd/kv/auth-changes.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { KvError } from '#etcd/kv/errors.ts'
import type { Session } from '#session/session.ts'
import type { Difference } from './differences.ts'

/**
 * On a host, each change costs several processes and a sync. So if the differences begin with many plain requests, the
 * controller sends these over one connection, in their order. Returns the others. The caller holds the locks.
 */
export async function applyOverOneConnection(
  { emit, fence }: Pick<Session, 'emit' | 'fence'>,
  host: string,
  differences: readonly Difference[],
  open: () => Promise<KvClient>,
): Promise<readonly Difference[]> {
  const changes = []
  for (const difference of differences) {
    const call = callOf(difference)
    if (call === undefined) break
    changes.push({
      call,
      facts: { id: `auth-${changes.length + 1}`, host, what: difference.what },
      why: difference.why,
    })
  }
  if (changes.length <= mostOnHost) return differences
  // Scripts under the lock do both by themselves.
  await fence.keeper?.beforeChange()
  fence.log?.onChange()
  const kv = await open()
  try {
    emit({ type: 'wave', number: 1, changes: changes.map(({ facts, why }) => ({ ...facts, why })) })
    for (const { call, facts, why } of changes) {
      const begunMs = performance.now()
      const end = (outcome: 'done' | 'failed'): void =>
        emit({ type: 'change-end', ...facts, outcome, durationMs: Math.round(performance.now() - begunMs) })
      emit({ type: 'change-begin', ...facts, why })
      await kv.changeAuth(call).catch((error: unknown) => {
        end('failed')
        if (!(error instanceof KvError)) throw error
        const next = `check the cluster with ${suggest`status`}, then run the same command again to resume`
        throw new DeployError({ message: error.message, host, tried: facts.what, answered: error.answered, next })
      })
      end('done')
    }
  } finally {
    kv.close()
  }
  return differences.slice(changes.length)
}

const mostOnHost = 32

/** A new user gets the same password as from set-password.sh. */
function callOf(difference: Difference): AuthChange | undefined {
  if ('args' in difference) return difference.call
  if (difference.kind !== 'new-user') return undefined
  const { user: name, secret = new Secret(randomBytes(33).toString('base64')) } = difference
  return { method: 'UserAdd', name, password: name.includes(':') ? undefined : secret }
}
