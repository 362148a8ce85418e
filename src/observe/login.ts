import { loginLayoutOf } from '#deployed/login/layout.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { reached, reachedHosts, type ObservedState, type ReachedHost } from './state.ts'

/** The checksum of the file with the password that etcd has accepted. */
export function acceptedPassword(observed: ObservedState): string | undefined {
  const logins = reachedHosts(observed).map(([, { etcd }]) => etcd?.login)
  return logins.find((login) => login?.kind === 'accepted')?.sha256
}

/** The member serves, but accepts no login of etcd-deploy. */
export function lacksLogin({ etcd }: ReachedHost): boolean {
  return etcd?.login !== undefined && etcd.login.kind !== 'accepted'
}

/** Whether all members can be read without a password: authentication is off, or the certificate is the login. */
export function needsNoPassword(observed: ObservedState): boolean {
  const all = reachedHosts(observed).map(([, { etcd }]) => etcd)
  return all.length > 0 && all.every((etcd) => etcd?.healthy === true && etcd.wantsUser !== true && !etcd.login)
}

/** Whether the host's running member takes the common name of a certificate as the user. */
export function takesCertificateLogin({ process }: ReachedHost): boolean {
  return process?.environment['ETCD_CLIENT_CERT_AUTH'] === 'true'
}

/**
 * Returns the first node whose host stores a password, if all members are healthy and that is not root's password in
 * etcd.
 */
export function withOtherPassword(cluster: Cluster, observed: ObservedState): Node | undefined {
  if (!cluster.nodes.every(({ name }) => reached(observed, name)?.etcd?.healthy === true)) return undefined
  const kept = ({ name }: Node) => reached(observed, name)?.files.get(loginLayoutOf(cluster).password)
  const node = cluster.nodes.find((each) => kept(each) !== undefined)
  const login = node && reached(observed, node.name)?.etcd?.login
  if (node === undefined || login === undefined) return undefined
  return login.kind === 'accepted' && login.sha256 === kept(node)?.sha256 ? undefined : node
}
