import { errorOn, type Problem } from '../engine/problem.ts'
import type { Cluster } from '../inventory/model.ts'
import { reachedHosts, type ObservedState } from '../observe/state.ts'

/**
 * With etcd's auth on, every request needs a user. etcd-deploy is the user root, by the CN of its client certificate, which only mutual TLS
 * has. In other modes it cannot check that a restarted member is healthy, so it must not restart any. Such a member answers and has no
 * alarm, but rejects all reads (since 3.5.30 and 3.6.11, also requests for its status).
 */
export function authProblems(cluster: Cluster, observed: ObservedState): Problem[] {
  const { mode, clientCertAuth = true } = cluster.tls
  if (mode === 'mutual' && clientCertAuth) return []
  const refusing = reachedHosts(observed).find(([, { etcd }]) => {
    return etcd?.refusesReads === true && (etcd.status?.errors ?? []).length === 0
  })
  if (refusing === undefined) return []
  const [host, { etcd }] = refusing
  return [
    errorOn(host, {
      code: 'auth-without-certificate',
      message:
        mode === 'mutual'
          ? "etcd's auth is on, but etcd ignores the user root in the certificate of etcd-deploy (tls.clientCertAuth is false)"
          : `etcd's auth is on, but etcd-deploy has no client certificate for the user root (tls.mode is ${mode})`,
      tried: 'read a key through the member, with and without quorum',
      answered: etcd?.trouble ?? '',
      next: [
        `etcd-deploy needs tls: { ${mode === 'mutual' ? 'clientCertAuth: true' : "mode: 'mutual'"} } to work while auth is on`,
        'or disable auth during the change: etcdctl --user root auth disable',
      ],
    }),
  ]
}
