import { randomBytes } from 'node:crypto'

import { DeployError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { suggest } from '#base/suggest.ts'
import type { AuthChange } from '#etcd/kv/auth-changes.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { KvError } from '#etcd/kv/errors.ts'
import type { Session } from '#session/session.ts'
import type { AuthDifference } from './differences.ts'

/**
 * On a host, each change costs several processes and a sync. So if the differences begin with many plain requests, the
 * controller sends these over one connection, in their order. Returns the others. The caller holds the locks.
 */
export async function applyOverOneConnection(
  { emit, fence }: Pick<Session, 'emit' | 'fence'>,
  host: string,
  differences: readonly AuthDifference[],
  open: () => Promise<KvClient>,
): Promise<readonly AuthDifference[]> {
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
  // Create a user with a colon in its name over the connection: etcdctl takes all after a colon for the password, and
  // in 3.3 has no other way to name a new user.
  const hasColon = changes.some(({ call }) => call.method === 'UserAdd' && call.name.includes(':'))
  if (changes.length <= maxChangesByScript && !hasColon) return differences
  // Before the first change, the controllers' shared copy of `pki/` must be stored and the change logged. For scripts
  // under the lock, both happen automatically.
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

const maxChangesByScript = 32

/**
 * The API call for a difference, if there is one. A new user without a password gets a random one, as from
 * set-password.sh.
 */
function callOf(difference: AuthDifference): AuthChange | undefined {
  if ('args' in difference) return difference.call
  if (difference.kind !== 'new-user') return undefined
  const { user: name, secret = new Secret(randomBytes(33).toString('base64')) } = difference
  return { method: 'UserAdd', name, password: secret }
}
