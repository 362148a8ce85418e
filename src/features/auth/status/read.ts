import { DeployError, refusedError } from '#base/errors.ts'
import type { Auth, Cluster, Node, RevealSecret } from '#inventory/model.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { secretReader } from '#session/secrets.ts'
import { invalidatedLogins } from '../logins/invalidated.ts'
import { readFailedLogins, type LoginReading } from '../logins/read.ts'
import { compare, emptyAuth, previewReader, type AuthComparison } from '../users/compare.ts'
import { memberForAuth, readAuthOn, type CurrentAuth } from '../users/read.ts'

/**
 * The comparison of etcd's users with the inventory, or the reason why there is none. `logins` has the recent failed
 * logins, and `ended` the time at which a command has changed each user's password or deleted the user.
 */
export type AuthReading = (AuthComparison & { logins: LoginReading; ended: Map<string, number> }) | { why: string }

/** Reads etcd's users, roles and failed logins for `status`, through a healthy member. */
export async function readForStatus(
  context: ObserveContext,
  auth: Auth,
  store: PkiStore | undefined,
  observed: ObservedState,
): Promise<AuthReading> {
  const node = memberForAuth(context.cluster, observed)
  if (node === undefined) return { why: 'no healthy member was reached' }
  const { file } = context.cluster
  const recent = readings.get(file)
  if (recent !== undefined && performance.now() < recent.untilMs) return recent.reading
  const reading = await read(context, node, auth, store)
  if ('currentAuth' in reading) readings.set(file, { reading, untilMs: performance.now() + cacheMs })
  return reading
}

/** Compares etcd's users with the inventory for a read-only command, which must not prompt for passwords. */
export function compareWithoutAsking(
  cluster: Cluster,
  auth: Auth,
  currentAuth: CurrentAuth,
  store: PkiStore | undefined,
): Promise<AuthComparison> {
  return compare(auth, currentAuth, store, previewReader(cluster, silentReader()))
}

/** Returns a reader of secrets that fails instead of prompting. */
export function silentReader(): RevealSecret {
  const secret = (): Promise<never> => Promise.reject(refusedError({ message: 'only plan and up ask for it' }))
  return secretReader({ secret })
}

/** The passwords of this controller that were replaced since. Needs no host, and asks nothing. */
export async function replacedPasswords(
  cluster: Cluster,
  store: PkiStore | undefined,
): Promise<{ user: string; error: DeployError }[]> {
  if (cluster.auth === undefined) return []
  const { unusable } = await compareWithoutAsking(cluster, cluster.auth, emptyAuth, store)
  return unusable.filter(({ error }) => error.code === 'password-replaced')
}

/** Caches the readings. Each costs a raft entry per user and role, which is too much for every refresh of `--watch`. */
const readings = new Map<string, { reading: AuthReading; untilMs: number }>()
const cacheMs = 30_000

async function read(
  context: ObserveContext,
  node: Node,
  auth: Auth,
  store: PkiStore | undefined,
): Promise<AuthReading> {
  try {
    const [currentAuth, logins] = await Promise.all([readAuthOn(context, node), readFailedLogins(context)])
    return {
      ...(await compareWithoutAsking(context.cluster, auth, currentAuth, store)),
      logins,
      ended: invalidatedLogins(store),
    }
  } catch (error) {
    if (context.signal.aborted || !(error instanceof DeployError)) throw error
    return { why: error.answered ?? error.message }
  }
}
