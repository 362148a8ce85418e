import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { failedWith } from '#etcd/kv/errors.ts'
import { readTimeline, type Serving, type Timeline } from '#features/past/api.ts'
import { observeMembers } from '#found/observe-members.ts'
import type { NodeName } from '#inventory/model.ts'
import { isHealthy, stopOrderOf } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { refuseWithoutLogin } from '#preflight/etcd-auth.ts'
import { openKv } from '#session/kv/open.ts'
import type { Session } from '#session/session.ts'

/** A connection to a healthy member. */
export interface MemberConnection extends Serving {
  name: NodeName
}

/**
 * Connects to a healthy member, a follower if possible. Also works for a cluster that etcd-deploy does not manage yet.
 */
export async function withMember<T>(session: Session, work: (member: MemberConnection) => Promise<T>): Promise<T> {
  const member = await connect(session)
  try {
    return await work(member)
  } finally {
    member.kv.close()
  }
}

async function connect(session: Session): Promise<MemberConnection> {
  const { cluster, observed } = await observeMembers(session)
  const healthy = reachedHosts(observed).filter(([, hostState]) => isHealthy(hostState))
  if (healthy.length === 0) refuseWithoutLogin(cluster, observed)
  let failure: unknown = noMember(observed)
  for (const [name] of healthy.toSorted(([, a], [, b]) => stopOrderOf(a) - stopOrderOf(b))) {
    let kv: KvClient | undefined
    try {
      kv = await openKv({ ...session, cluster }, name)
      const { clusterId, revision } = await kv.head()
      // The timeline lists the backups and saved changes on the hosts. Read it only if it is needed, and only once.
      let cachedTimeline: Promise<Timeline> | undefined
      const timeline = (): Promise<Timeline> => (cachedTimeline ??= readTimeline(session, { clusterId, revision }))
      return { name, kv, clusterId, revision, observed, timeline }
    } catch (error) {
      kv?.close()
      if (failedWith(error, 'login-needed', 'login-rejected')) refuseWithoutLogin(cluster, observed)
      if (session.signal.aborted || !(error instanceof DeployError)) throw error
      failure = error
    }
  }
  throw failure
}

function noMember({ hosts }: ObservedState): DeployError {
  const causes = [...hosts].map(([name, hostState]) => {
    const cause =
      hostState.kind === 'reached'
        ? hostState.etcd?.trouble.trim().split('\n').at(-1) || 'not running'
        : hostState.error.message
    return `${name}: ${cause}`
  })
  return new DeployError({
    message: 'no member is healthy, so the keys cannot be read',
    tried: 'read a key through each member',
    answered: causes.join('\n'),
    next: [`see the cause: ${suggest`status`}`, `a backup needs no member: ${suggest`keys get KEY --from BACKUP`}`],
  })
}
