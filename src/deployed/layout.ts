import type { Cluster, HostCluster } from '#inventory/model.ts'

/** The paths of all files of one member on its host. */
export interface Layout {
  etcd: string
  etcdctl: string
  etcdutl: string
  /** Checksums of the pushed binaries, so that the next run need not read 60 MB. */
  binarySums: string
  /** Binaries of another release, which the member uses from its next restart on. */
  nextDir: string
  env: string
  tlsDir: string
  clientCa: string
  peerCa: string
  serverCert: string
  serverKey: string
  peerCert: string
  peerKey: string
  clientCrl: string
  peerCrl: string
  /** The key with which members sign the tokens for password logins. */
  tokenKey: string
  /** The client certificate for etcdctl on this host, which the admin group may read. */
  adminDir: string
  adminCa: string
  adminCert: string
  adminKey: string
  unit: string
  /**
   * The usual path of the wrapper, our script `etcdctl` for people. Some hosts need another one: see `wrapperFolders`.
   */
  wrapper: string
  /** Records about the cluster and unfinished operations, which must survive the loss of the data directory. */
  stateDir: string
  /**
   * The file that marks the cluster as bootstrapped ("formed"), with its ID and token. It prevents a second bootstrap.
   */
  formed: string
  /** The record of an unfinished command that can be resumed. */
  operation: string
  /** The drop-in that keeps a held member from starting. */
  hold: string
  /** The holds of the other members, so that they are known while their hosts are switched off. */
  holdsOfOthers: string
  /** The record of the last run of the command `maintain`. */
  maintained: string
  /**
   * The file that says who has last rebuilt a lost `pki/` (the user's CA and certificates) from the hosts, and when.
   */
  takenBack: string
  /** The revoked certificates whose connections have been closed, or must still be closed. */
  revocations: string
  /** How an adopted member ran before: `adopt --revert` restores it from this directory. */
  adoptedDir: string
  /** The file in `adoptedDir` that describes this. */
  adopted: string
  /** Exists while `adopt` converts the member. */
  adopting: string
  /** The unit writes the file `wasReady` into this directory when the member is ready. */
  readyDir: string
  wasReady: string
  /** The script that keeps the member from starting if its cluster was replaced, and the file that it then writes. */
  replacedCheck: string
  refusal: string
  /** The member's files from before a restart, kept for a rollback until it is healthy again. */
  previousDir: string
  lockDir: string
}

/**
 * The WAL directory is `member` below `paths.wal`, not that path itself. etcd creates it as `member.tmp` and renames
 * it, which is impossible for a mount point.
 */
export function walDirOf({ paths: { wal } }: HostCluster): string | undefined {
  return wal === undefined ? undefined : `${wal}/member`
}

/**
 * Returns all directories that may hold the files for rolling back a failed restart. A restart fills `previous.new` and
 * then renames it to `previous`, and a rollback may need `previous.next`.
 */
export function rollbackDirs({ previousDir }: Pick<Layout, 'previousDir'>): string[] {
  return ['', '.new', '.next'].map((suffix) => previousDir + suffix)
}

/** The possible directories of the wrappers: our scripts `etcdctl` and `etcdutl`, which run the real programs. */
export const wrapperFolders = {
  usual: '/usr/local/bin',
  /** For hosts with a read-only /usr. */
  writable: '/opt/bin',
  /** For hosts whose sudo does not search the usual directory. /usr/bin is left to the real etcdctl of packages. */
  sudo: '/usr/sbin',
}

/** With another service name than `etcd`, the wrapper has that name as a suffix: `etcdctl-NAME`. */
export function wrapperPath(
  { service: { name } }: Pick<Cluster, 'service'>,
  tool: 'etcdctl' | 'etcdutl',
  folder: string,
): string {
  return `${folder}/${name === 'etcd' ? tool : `${tool}-${name}`}`
}

/** Returns every path at which a host may have a wrapper of this cluster, but never the path of a real program. */
export function possibleWrappers(cluster: Pick<Cluster, 'paths' | 'service'>): string[] {
  const { bin, wrapper = wrapperFolders.usual } = cluster.paths
  return [...new Set([wrapper, ...Object.values(wrapperFolders)])].flatMap((folder) =>
    (['etcdctl', 'etcdutl'] as const).flatMap((tool) => {
      const path = wrapperPath(cluster, tool, folder)
      return path === `${bin}/${tool}` ? [] : [path]
    }),
  )
}

/** The directories in which files are installed. */
export function installFolders(cluster: Pick<Cluster, 'paths' | 'service'>): string[] {
  const { etcd, env, serverCert, adminCert, unit, wrapper, formed } = layoutOf(cluster)
  return [etcd, env, serverCert, adminCert, unit, wrapper, formed].map((path) => path.replace(/\/[^/]*$/, ''))
}

export function layoutOf(cluster: Pick<Cluster, 'paths' | 'service'>): Layout {
  const { bin, config } = cluster.paths
  const service = cluster.service.name
  const tls = `${config}/tls`
  // A separate directory beside `config`, so that the admin group cannot list the member's keys.
  const admin = `${config}-admin`
  const state = `/var/lib/etcd-deploy/${service}`
  return {
    etcd: `${bin}/etcd`,
    etcdctl: `${bin}/etcdctl`,
    etcdutl: `${bin}/etcdutl`,
    binarySums: `${bin}/.etcd-deploy.sums`,
    nextDir: `${bin}/.etcd-deploy.next`,
    env: `${config}/etcd.env`,
    tlsDir: tls,
    clientCa: `${tls}/client-ca.crt`,
    peerCa: `${tls}/peer-ca.crt`,
    serverCert: `${tls}/server.crt`,
    serverKey: `${tls}/server.key`,
    peerCert: `${tls}/peer.crt`,
    peerKey: `${tls}/peer.key`,
    clientCrl: `${tls}/client.crl`,
    peerCrl: `${tls}/peer.crl`,
    tokenKey: `${tls}/token.key`,
    adminDir: admin,
    adminCa: `${admin}/ca.crt`,
    adminCert: `${admin}/admin.crt`,
    adminKey: `${admin}/admin.key`,
    unit: `/etc/systemd/system/${service}.service`,
    wrapper: wrapperPath(cluster, 'etcdctl', cluster.paths.wrapper ?? wrapperFolders.usual),
    stateDir: state,
    formed: `${state}/formed.json`,
    operation: `${state}/operation.json`,
    // The name sorts last, so that no other drop-in resets its condition.
    hold: `/etc/systemd/system/${service}.service.d/zz-etcd-deploy-hold.conf`,
    holdsOfOthers: `${state}/holds.json`,
    maintained: `${state}/maintain.json`,
    takenBack: `${state}/taken-back.json`,
    revocations: `${state}/revocations.json`,
    adoptedDir: `${state}/adopted`,
    adopted: `${state}/adopted/adopted.json`,
    adopting: `${state}/adopting`,
    readyDir: `${state}/ready`,
    wasReady: `${state}/ready/was-ready`,
    replacedCheck: `${state}/refuse-if-replaced.sh`,
    refusal: `${state}/ready/replaced`,
    previousDir: `${state}/previous`,
    lockDir: `/run/etcd-deploy/${service}`,
  }
}
