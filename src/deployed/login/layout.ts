import type { Cluster } from '#inventory/model.ts'
import { layoutOf } from '../layout.ts'

/** The files with which a host logs in as etcd's user root. Only root can read them. */
export interface LoginLayout {
  dir: string
  /** Stands in for etcdctl: see log-in.sh. */
  program: string
  password: string
  /** The password before the last change, which older backups have. */
  previous: string
}

/** The layout ignores `paths`, so that editing them cannot lose the password. use-member.sh repeats `program`. */
export function loginLayoutOf({ service }: Pick<Cluster, 'service'>): LoginLayout {
  const dir = `/etc/${service.name}-login`
  return { dir, program: `${dir}/etcdctl-as-root`, password: `${dir}/password`, previous: `${dir}/password.previous` }
}

/**
 * Whether etcdctl on the hosts logs in with its certificate. Until the last stage of `tls enable`, it uses http and
 * cannot.
 */
export function logsInByCertificate({ tls }: Pick<Cluster, 'tls'>): boolean {
  return tls.mode === 'mutual' && tls.clientCertAuth !== false && tls.plain?.clients !== true
}

/** Whether the hosts need root's password. A login by certificate is preferred, as it also works without quorum. */
export function needsPassword(cluster: Pick<Cluster, 'tls' | 'auth'>): boolean {
  return cluster.auth?.root !== undefined && !logsInByCertificate(cluster)
}

/**
 * The number of refused requests that our own scripts may cause. With a password, they try each call without a login
 * first, which etcd counts as a refusal. A backup job or another command may run at any time, but makes few calls, as
 * each call is a process.
 */
export const maxOwnRefusals = 20

/** The etcdctl for timers. Other scripts get theirs from use-member.sh. */
export function etcdctlOf(cluster: Cluster): string {
  return needsPassword(cluster) ? loginLayoutOf(cluster).program : layoutOf(cluster).etcdctl
}
