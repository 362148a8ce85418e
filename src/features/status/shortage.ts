import { suggest } from '#base/suggest.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { diskWaitFacts } from '#observe/foreign/own-process.ts'
import type { ReachedHost } from '#observe/state.ts'

/** Something on its own host that keeps a member from serving. */
export interface Shortage {
  message: string
  next: readonly string[]
}

export function shortageOf(cluster: Cluster, name: NodeName, host: ReachedHost): Shortage | undefined {
  // `status` also prints why `up` would refuse, and for a process that cannot be killed, that refusal has the advice.
  if (host.unkillablePid !== undefined) return { ...diskWaitFacts(cluster, name, host), next: [] }
  if (host.etcd?.waitsForDisk === true) return diskWaitFacts(cluster, name, host)
  const limit = host.etcd?.exhaustedDescriptors
  if (limit === undefined) return undefined
  return {
    message: `etcd has used all of its ${limit} file descriptors, so it accepts no connection`,
    next: [
      `find the client or the limit that causes this: ${suggest`diagnose`}`,
      `then close its connections, and give it the limit of its unit: ${suggest`restart --on ${name}`}`,
    ],
  }
}
