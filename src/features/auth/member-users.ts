import { manual } from '#base/manual.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { logsInByCertificate } from '#deployed/login/layout.ts'
import { peerCommonName } from '#desired/allowed-names.ts'
import { asWarnings, refusalOn, type Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { root } from '#inventory/auth-names.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { certificatesInHostFile } from '#observe/certificates-in.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'

// At the JSON gateway, a request with no token and no Accept header acts as the user in the member's certificate. That
// is its server certificate, or its peer certificate if a signer issues the former. The certificates of etcdctl on the
// hosts are meant to be root, and no member presents them.

/**
 * Finds the users that are named like a certificate which a member has, or gets by the inventory. `existing`: the users
 * that etcd has. Returns refusals, which a command for an existing cluster turns into warnings.
 */
export function memberUserProblems(
  cluster: Cluster,
  observed: ObservedState = { hosts: new Map() },
  existing: Iterable<string> = [],
): Problem[] {
  if (cluster.auth === undefined || !logsInByCertificate(cluster)) return []
  const users = new Set([root, ...Object.keys(cluster.auth.users), ...existing])
  const { serverCert, peerCert } = layoutOf(cluster)
  const named = cluster.nodes.flatMap(({ name: host }) => {
    const hostState = reached(observed, host)
    const paths = [serverCert, peerCert, hostState?.process?.environment['ETCD_CLIENT_CERT_FILE'] ?? serverCert]
    const present =
      hostState === undefined ? [] : paths.flatMap((path) => certificatesInHostFile(hostState, path)[0]?.name.cn ?? [])
    const names = new Set([...commonNames(cluster, host), ...present])
    return [...names].filter((user) => users.has(user)).map((user) => ({ host, user }))
  })
  // `formed` is a host's marker of a bootstrapped cluster. After the bootstrap, a rename in the inventory is no longer
  // enough.
  return [...Map.groupBy(named, ({ user }) => user)].flatMap(([user, all]) => {
    const hosts = all.map(({ host }) => host)
    return refusalOn(hosts.join(', '), {
      code: 'member-is-user',
      message: `every client can act as the user ${user} at the JSON gateway, because a member's certificate has this common name`,
      next: fixes(
        cluster,
        user,
        hosts,
        hosts.some((host) => reached(observed, host)?.formed !== undefined),
      ),
    })
  })
}

/** For an existing cluster, which must stay operable. Returns true if it has warned. */
export function warnOfMemberUsers(session: Session, observed: ObservedState, existing: Iterable<string>): boolean {
  const problems = memberUserProblems(session.cluster, observed, existing)
  refuse(session, asWarnings(problems))
  return problems.length > 0
}

/** Refuses a new node whose own certificate would act as a user. */
export function checkNodeIsNoUser(cluster: Cluster, name: NodeName): Problem[] {
  const isUser = name === root || Object.hasOwn(cluster.auth?.users ?? {}, name)
  if (!isUser || cluster.tls.certificates === 'shared') return []
  return memberUserProblems({ ...cluster, nodes: cluster.nodes.filter((node) => node.name === name) })
}

/** The common names of the server and the peer certificate that a member gets. */
function commonNames(cluster: Cluster, node: NodeName): [server: string, peer: string] {
  const name = cluster.tls.certificates === 'shared' ? cluster.name : node
  return [name, peerCommonName(cluster, name)]
}

function fixes(cluster: Cluster, user: string, hosts: readonly NodeName[], isBootstrapped: boolean): string[] {
  const renameUser = isBootstrapped
    ? `give its clients a user with another name, and delete ${user}: ${manual('docs/auth.md#change-a-password')}`
    : 'rename the user in auth.users'
  const ofMember = memberFix(cluster, user, hosts, isBootstrapped)
  return user === root ? [ofMember] : [renameUser, `or ${ofMember}`]
}

function memberFix(cluster: Cluster, user: string, hosts: readonly NodeName[], isBootstrapped: boolean): string {
  const names = hosts.map((host) => commonNames(cluster, host))
  if (!names.flat().includes(user)) return `replace the members' certificates: ${suggest`rotate-certs`}`
  if (names.every(([server]) => server !== user)) return `take ${user} out of peer-cert-allowed-cn in settings`
  if (cluster.tls.certificates === 'shared') return `set tls.certificates to 'each', and run: ${suggest`up`}`
  return isBootstrapped
    ? `add a node with another name by member add, and then run: ${suggest`member remove ${user}`}`
    : 'rename the node in the inventory'
}
