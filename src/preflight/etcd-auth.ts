import { exitCode, type ErrorFacts } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { logsInByCertificate } from '#deployed/login/layout.ts'
import { errorOn, type Problem } from '#engine/problem.ts'
import type { Cluster, SecretSource } from '#inventory/model.ts'
import { lacksLogin } from '#observe/login.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'

/**
 * With etcd's auth on, every request needs a user. etcd-deploy is the user root, by the CN of its client certificate or
 * by `auth.root.password`. One host reports the problem, but it applies to the whole cluster.
 */
export function etcdAuthProblems(cluster: Cluster, observed: ObservedState): Problem[] {
  const withoutLogin = reachedHosts(observed).find(
    ([, hostState]) => lacksLogin(hostState) || needsUndeclaredLogin(cluster, hostState),
  )
  if (withoutLogin === undefined) return []
  const [host, hostState] = withoutLogin
  const answered = hostState.etcd?.trouble.split('\n').at(-1) ?? ''
  // `found` is set for a member that another tool has set up.
  const exitCodeFact = hostState.found === undefined ? {} : { exitCode: exitCode.refused }
  return [
    errorOn(host, {
      tried: 'read a key through the member',
      answered,
      ...exitCodeFact,
      ...loginFailure(cluster, hostState),
    }),
  ]
}

/** Throws the error of `etcdAuthProblems` if a member has refused the login. For commands that only read. */
export function refuseWithoutLogin(cluster: Cluster, observed: ObservedState): void {
  if (!reachedHosts(observed).some(([, hostState]) => lacksLogin(hostState))) return
  for (const { error } of etcdAuthProblems(cluster, observed)) throw error
}

/**
 * Whether the member needs a login that the inventory does not declare. A password that is only on the host is not
 * enough, as the timers would lose it. Without quorum, such a member is recognised because it has no alarm but rejects
 * all reads (since 3.5.30 and 3.6.11, also requests for its status).
 */
function needsUndeclaredLogin(cluster: Cluster, { etcd }: ReachedHost): boolean {
  if (logsInByCertificate(cluster) || cluster.auth?.root !== undefined || etcd === undefined) return false
  return etcd.login !== undefined || (etcd.refusesReads === true && (etcd.status?.errors ?? []).length === 0)
}

function loginFailure(cluster: Cluster, { etcd, found: unmanagedMember }: ReachedHost): ErrorFacts {
  const source = cluster.auth?.root?.password
  if (source === undefined) return undeclaredLoginFailure(cluster, unmanagedMember !== undefined)
  // The reset restarts members, and a cluster of one or two has no quorum meanwhile.
  const reset = suggest`auth enable --reset-root ${cluster.nodes.length < 3 && '--allow-downtime'}`
  // Only a member that etcd-deploy has set up can be restarted.
  const ifForgotten =
    unmanagedMember === undefined
      ? [`if it is forgotten, ${provide(source, 'a new one')}, and set that, which loses no data: ${reset}`]
      : []
  if (etcd?.login?.kind === 'wrong')
    return {
      code: 'root-password-wrong',
      message: 'etcd rejects the password of its user root',
      next: [`${provide(source, 'the password that etcd has now')}, then run the same command again`, ...ifForgotten],
    }
  return {
    code: 'root-password-missing',
    message: "etcd's auth is on, but the password of its user root is neither at hand nor on the hosts",
    next: [`${provide(source, 'it')}, then run the same command again`, ...ifForgotten],
  }
}

/** Explains why the certificate is not enough as a login, if the inventory has no password of root. */
function undeclaredLoginFailure(cluster: Cluster, isUnmanaged: boolean): ErrorFacts {
  const { mode } = cluster.tls
  const code = 'auth-without-certificate'
  const add = "add the password of root to the inventory: auth: { root: { password: { env: 'ETCD_ROOT_PASSWORD' } } }"
  const disable = 'or disable auth during the change: etcdctl --user root auth disable'
  if (isUnmanaged && logsInByCertificate(cluster))
    return {
      code,
      message: "etcd's auth is on, and the host has no certificate with the common name root",
      next: [`if the key of the CA is on a host, let ${suggest`adopt --convert`} issue one`, `or ${add}`],
    }
  if (logsInByCertificate(cluster))
    return {
      code,
      message: "etcd's auth is on, but the member does not take certificates as logins yet",
      next: [add, disable],
    }
  const message =
    mode === 'mutual'
      ? "etcd's auth is on, but etcd ignores the user root in the certificate of etcd-deploy (tls.clientCertAuth is false)"
      : `etcd's auth is on, but etcd-deploy has no client certificate for the user root (tls.mode is ${mode}), and no password`
  const certificate = mode === 'mutual' ? 'clientCertAuth: true' : "mode: 'mutual'"
  return { code, message, next: [add, disable, `only tls: { ${certificate} } needs no password`] }
}

function provide(source: SecretSource, what: string): string {
  if (source.from === 'env') return `put ${what} into the environment variable ${source.name}`
  return source.from === 'file' ? `put ${what} into ${source.path}` : `use a terminal to type ${what}`
}
