import { DeployError, refusedError } from '#base/errors.ts'
import type { Auth, Cluster, Node, RevealSecret } from '#inventory/model.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { secretReader } from '#session/secrets.ts'
import { compare, nothingFound, previewReader, type Comparison } from '../users/compare.ts'
import { memberForAuth, readAuthOn, type FoundAuth } from '../users/read.ts'

/** The comparison, or the reason why there is none. */
export type AuthReading = Comparison | { why: string }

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
  if ('found' in reading) readings.set(file, { reading, untilMs: performance.now() + keptMs })
  return reading
}

/** Compares etcd's users with the inventory for a read-only command, which must not prompt for passwords. */
export function compareWithoutAsking(
  cluster: Cluster,
  auth: Auth,
  found: FoundAuth,
  store: PkiStore | undefined,
): Promise<Comparison> {
  return compare(auth, found, store, previewReader(cluster, silentReader()))
}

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
  const { unusable } = await compareWithoutAsking(cluster, cluster.auth, nothingFound, store)
  return unusable.filter(({ error }) => error.code === 'password-replaced')
}

/** A reading takes a raft entry per user and role, which is too much for each refresh of `--watch`. */
const readings = new Map<string, { reading: AuthReading; untilMs: number }>()
const keptMs = 30_000

async function read(
  context: ObserveContext,
  node: Node,
  auth: Auth,
  store: PkiStore | undefined,
): Promise<AuthReading> {
  try {
    return await compareWithoutAsking(context.cluster, auth, await readAuthOn(context, node), store)
  } catch (error) {
    if (context.signal.aborted || !(error instanceof DeployError)) throw error
    return { why: error.answered ?? error.message }
  }
}
