import { minorSeries, sharesPortSafely } from '#etcd/releases/versions.ts'
import { envFileLine, envName } from '#etcd/settings/settings.ts'
import type { Architecture, Cluster, HostCluster, Node } from '#inventory/model.ts'
import { withMetricsPort } from '#inventory/network/listeners.ts'
import { advertisedUrls, initialCluster, listenClientUrls, listenPeerUrls, peerUrl } from '#inventory/network/urls.ts'
import { layoutOf, walDirOf } from './layout.ts'
import { checksumOf } from './service/deployed-unit.ts'
import { managedHeader } from './service/unit.ts'
import { namingWriter } from './service/written-by.ts'

export interface MemberEnv {
  /** The EnvironmentFile. */
  text: string
  /** The environment that the running process must have. */
  environment: Readonly<Record<string, string>>
}

/** What the environment file of a member depends on, besides the inventory. */
export interface EnvContext {
  /** The value of `initial-cluster-state`. */
  state: 'new' | 'existing'
  /** The value of `initial-cluster-token`. */
  token: string
  /** The value of `initial-cluster`. By default, it lists the nodes of the inventory. */
  initialCluster?: string
  architecture: Architecture
  /** The text of the systemd unit. */
  unit: string
  /**
   * The value of DEPLOYED_UNIT, a checksum whose change restarts the member: see deployed-unit.ts. Absent if the file
   * is not written to a host.
   */
  deployedUnit?: string
  /**
   * The present text of the file on the host. The file has a line that names the release of etcd-deploy that wrote it,
   * which is kept if nothing else changes.
   */
  before?: string | undefined
  /** The CA bundles. etcd reads them only when it starts, so a change requires a restart. */
  trust: readonly string[]
  /** Further variables, which other features of etcd-deploy need. */
  added?: Readonly<Record<string, string>>
}

/**
 * Returns the EnvironmentFile of a member's unit. Sets all flags as variables, never as arguments: etcd 3.4 and later
 * do not start if a flag is set both ways.
 */
export function memberEnv(cluster: HostCluster, node: Node, context: EnvContext): MemberEnv {
  const walDir = walDirOf(cluster)
  const { settings } = withMetricsPort(cluster, node)
  const environment: Record<string, string> = {
    ETCD_NAME: node.name,
    ETCD_DATA_DIR: cluster.paths.data,
    ...(walDir === undefined ? {} : { ETCD_WAL_DIR: walDir }),
    ETCD_LISTEN_PEER_URLS: listenPeerUrls(cluster, node).join(','),
    ETCD_LISTEN_CLIENT_URLS: listenClientUrls(cluster, node).join(','),
    ETCD_ADVERTISE_CLIENT_URLS: advertisedUrls(cluster, node).join(','),
    ...certificateVariables(cluster),
    ...defaultSettings(cluster, context.architecture),
    ...Object.fromEntries(Object.entries(settings).map(([flag, value]) => [envName(flag), value] as const)),
    ...threadVariables(cluster),
    ...context.added,
    // etcd does not read these variables. They show with which unit and which CA bundles the process was started.
    DEPLOYED_UNIT: context.deployedUnit ?? '',
    [unitChecksum]: checksumOf(context.unit),
    ...(cluster.tls.mode === 'off' ? {} : { DEPLOYED_TRUST: checksumOf(...context.trust) }),
  }
  const initial = {
    ETCD_INITIAL_ADVERTISE_PEER_URLS: peerUrl(cluster, node),
    ETCD_INITIAL_CLUSTER: context.initialCluster ?? initialCluster(cluster),
    ETCD_INITIAL_CLUSTER_STATE: context.state,
    ETCD_INITIAL_CLUSTER_TOKEN: context.token,
  }
  const lines = (variables: Readonly<Record<string, string>>): string =>
    Object.entries(variables)
      .map(([name, value]) => `${envFileLine(name, value)}\n`)
      .join('')
  const backupsNote = cluster.noBackup === 'off' ? `${backupsOffLine}\n` : ''
  const body = `${backupsNote}${lines(environment)}# Ignored by etcd once the member has data:\n${lines(initial)}`
  const text = namingWriter(context.before, (writer) => `${managedHeader(cluster)}\n${writer}\n${body}`)
  return { text, environment }
}

/** Tells `adopt` that the timers for backups are missing by choice. */
export const backupsOffLine = '# The inventory turns backups off.'

/**
 * The variable with the checksum of the exact unit that a member was started with. Unlike with DEPLOYED_UNIT, a change
 * does not require a restart. The name must not begin with DEPLOYED_, because the first release of etcd-deploy restarts
 * members that have an unknown variable with this prefix.
 */
export const unitChecksum = 'UNIT_CHECKSUM'

function certificateVariables(cluster: Cluster): Record<string, string> {
  const { mode } = cluster.tls
  if (mode === 'off') return {}
  const layout = layoutOf(cluster)
  return {
    ETCD_CERT_FILE: layout.serverCert,
    ETCD_KEY_FILE: layout.serverKey,
    // In the mode `server`, clients need no certificate. That mode sets no trusted CA, because etcd 3.4 and later would
    // then require one.
    ...(mode === 'mutual' && {
      ...clientTrust(cluster),
      ETCD_CLIENT_CRL_FILE: layout.clientCrl,
    }),
    ETCD_PEER_CERT_FILE: layout.peerCert,
    ETCD_PEER_KEY_FILE: layout.peerKey,
    ETCD_PEER_TRUSTED_CA_FILE: layout.peerCa,
    ETCD_PEER_CLIENT_CERT_AUTH: 'true',
    ETCD_PEER_CRL_FILE: layout.peerCrl,
  }
}

/**
 * Makes etcd demand a certificate from each client. With `clientCertAuth: false`, its common name must not count as a
 * user, so `client-cert-auth` stays off. etcd 3.3 then demands certificates only with the older flag `ca-file`.
 */
function clientTrust(cluster: Cluster): Record<string, string> {
  const { clientCa } = layoutOf(cluster)
  if (cluster.tls.clientCertAuth !== false) return { ETCD_TRUSTED_CA_FILE: clientCa, ETCD_CLIENT_CERT_AUTH: 'true' }
  return minorSeries(cluster.version) === '3.3' ? { ETCD_CA_FILE: clientCa } : { ETCD_TRUSTED_CA_FILE: clientCa }
}

/** Replaces harmful defaults of etcd. Settings of the inventory override these values. */
function defaultSettings(cluster: Cluster, architecture: Architecture): Record<string, string> {
  const series = minorSeries(cluster.version)
  return {
    // The default of 3.4 is still capnslog. Since 3.5, etcd only has zap.
    ...(series === '3.4' ? { ETCD_LOGGER: 'zap' } : {}),
    ...(architecture === 'arm64' && (series === '3.3' || series === '3.4') ? { ETCD_UNSUPPORTED_ARCH: 'arm64' } : {}),
  }
}

function threadVariables({ service: { gomaxprocs }, tls, version }: Cluster): Record<string, string> {
  // While `tls enable` serves http and https on one port, gRPC over http is unreliable in some releases. More threads
  // make it more likely to work: see sharesPortSafely.
  const minThreads = tls.plain?.clients === true && !sharesPortSafely(version) ? 16 : 0
  const desired = Math.max(gomaxprocs ?? 0, minThreads)
  return desired === 0 ? {} : { GOMAXPROCS: String(desired) }
}
