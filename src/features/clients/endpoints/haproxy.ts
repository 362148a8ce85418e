import { refusedError, usageError } from '#base/errors.ts'
import { socketAddressText } from '#base/place-text.ts'
import { quoteIfNeeded } from '#base/quote.ts'
import { suggest } from '#base/suggest.ts'
import { readyzFailsOnLearnersSince, readyzSince } from '#etcd/releases/changes.ts'
import { isSince } from '#etcd/releases/flags.ts'
import { timingOf } from '#etcd/releases/setting-rules.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import { parseJump } from '#inventory/jump-text.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { addressProblem, canonicalAddress, isAddress, quoted } from '#inventory/network/address.ts'
import { freeMetricsPort } from '#inventory/network/metrics-port.ts'
import { isLoopback, isWildcard } from '#inventory/network/urls.ts'
import type { ClientAccess } from './client-settings.ts'
import { namesCover, toAddNames } from './server-names.ts'

interface AddressAndPort {
  address: string
  port: number
}

/**
 * Returns a complete haproxy.cfg that balances clients over the members. Their TLS is passed through, so only the
 * health checks use the certificate `files`. The option `observe layer4` is left out on purpose: together with
 * `shutdown-sessions`, it would close the first connection that finds a member stopped, instead of passing it to
 * another member.
 */
export function haproxyConfig(
  cluster: Cluster,
  listen: AddressAndPort,
  files: Omit<ClientAccess, 'endpoints'>,
): string {
  const { name, nodes } = cluster
  const bufferLines = '\n  # The check must read far into /metrics.\n  tune.bufsize 262144'
  const waitMs = 2 * Math.max(1000, ...nodes.map(({ settings }) => timingOf(settings).electionMs))
  const keyLines = '\n  # Finds NAME.key beside NAME.crt.\n  ssl-load-extra-del-ext'
  return `# Written by etcd-deploy endpoints --for haproxy. Write it again after a change of members or an upgrade.
global
  log /dev/log daemon notice
  user haproxy
  group haproxy${files.certFile === undefined ? '' : keyLines}${learnersPassCheck(cluster) ? bufferLines : ''}

listen etcd-${name}
  bind ${socketAddressText(listen)}
  mode tcp
  log global
  balance leastconn
  # A new connection goes to another member at once, also before the check has noticed a failure.
  retries ${Math.max(3, nodes.length)}
  option redispatch 1
  timeout connect ${waitMs}ms
  # A watch can be silent for days. 24 days are the limit of haproxy, and TCP keep-alive finds dead clients.
  timeout client 24d
  timeout server 24d
  timeout client-fin 30s
  timeout server-fin 30s
  option tcpka
  ${checkLines(cluster).join('\n  ')}
  timeout check ${waitMs}ms
  # During an election, all members fail the check. Three checks take longer than an election.
  default-server check inter ${waitMs}ms fall 3 rise 2 on-marked-down shutdown-sessions
${nodes.map((node) => `  ${serverLine(cluster, node, files)}\n`).join('')}`
}

/**
 * Whether a member lacks a usable metrics port. Its health check then uses the client port, and with TLS needs the
 * files of a client.
 */
export function checksClientPort(cluster: Cluster): boolean {
  return cluster.nodes.some((node) => metricsEndpoint(cluster, node) === undefined)
}

/**
 * Refuses to give haproxy a client key that the user has not chosen for it: a health check needs no access to the data.
 */
export function refuseCheckWithKey(cluster: Cluster): never {
  throw refusedError({
    code: 'metrics-port-needed',
    message: 'the members have no metrics port, and a key for checks of the client port would also open the data',
    next: `add metricsPort: ${freeMetricsPort(cluster)} to the inventory, open that port with ${suggest`up`}, and run this command again`,
  })
}

/** Parses `--listen`: `ADDRESS`, `ADDRESS:PORT` or `[IPV6]:PORT`. */
export function parseListenAddress(text = '127.0.0.1'): AddressAndPort {
  // `:PORT` and `*:PORT` mean all addresses. The parser is that of SSH jump hosts, so it also accepts a user.
  const { user, host, port = 2379 } = parseJump(text.replace(/^\*?(?=:\d+$)/, '0.0.0.0'))
  const isValid = user === undefined && port >= 1 && port <= 65535 && (isWildcard(host) || !addressProblem(host))
  if (isValid) return { address: canonicalAddress(host), port }
  throw usageError(
    `--listen: ${quoted(text)} is not an address with an optional port`,
    'example: --listen 10.0.0.9:2379',
  )
}

/** Warns if clients would reject the members behind this address. `common`: the names in all server certificates. */
export function listenWarnings(cluster: Cluster, common: readonly string[], { address }: AddressAndPort): string[] {
  if (cluster.tls.mode === 'off' || namesCover(common, address)) return []
  if (isWildcard(address))
    return [
      `the name or address by which clients reach haproxy must be in tls.sans; the members are valid for: ${common.join(', ')}`,
    ]
  return [
    `clients that connect to ${address} will reject the members, whose certificates lack it: ${toAddNames(cluster, [address])}`,
  ]
}

function checkLines(cluster: Cluster): string[] {
  const path = hasReadyz(cluster) ? '/readyz' : '/health?exclude=NOSPACE'
  if (!learnersPassCheck(cluster)) return [`option httpchk GET ${path}`]
  const get = (uri: string): string[] => ['http-check connect default', `http-check send meth GET uri ${uri}`]
  return [
    'option httpchk',
    ...get(path),
    'http-check expect status 200',
    '# A learner passes that check, but rejects the requests of clients.',
    ...get('/metrics'),
    'http-check expect ! string "etcd_server_is_learner 1"',
  ]
}

/**
 * Whether the check can use `/readyz`. It is better than `/health`, which a full quota makes fail on all members,
 * unless the release supports `exclude`. With `enable-v2`, the client port has no `/readyz`.
 */
function hasReadyz(cluster: Cluster): boolean {
  const { version, nodes } = cluster
  const lacksIt = nodes.some(
    (node) => node.settings['enable-v2'] === 'true' && metricsEndpoint(cluster, node) === undefined,
  )
  return !lacksIt && isSince(readyzSince, version)
}

/**
 * Whether a learner passes the health check, although it rejects the requests of clients. Learners exist from 3.4 on.
 * `/health` is true on them, and so is `/readyz` in older releases.
 */
function learnersPassCheck(cluster: Cluster): boolean {
  return (
    atLeast(cluster.version, '3.4') && !(hasReadyz(cluster) && atLeast(cluster.version, readyzFailsOnLearnersSince))
  )
}

function serverLine(cluster: Cluster, node: Node, { caFile, certFile }: Omit<ClientAccess, 'endpoints'>): string {
  const { advertise, port, listen } = node.client
  const address = advertise[0] ?? node.client.address
  const metrics = metricsEndpoint(cluster, node)
  const words = ['server', node.name, socketAddressText({ address, port })]
  // Without `none`, haproxy does not start if one name cannot be resolved.
  if (!isAddress(address)) words.push('init-addr libc,none')
  if (metrics !== undefined) {
    if (!isWildcard(metrics.address) && metrics.address !== listen) words.push('addr', metrics.address)
    words.push('port', String(metrics.port))
  } else if (caFile !== undefined) {
    words.push('check-ssl verify required ca-file', quoteIfNeeded(caFile))
    if (certFile !== undefined) words.push('crt', quoteIfNeeded(certFile))
  }
  return words.join(' ')
}

/**
 * Returns the member's http metrics port, if other machines can reach it. An https metrics port is left out, because it
 * would need a certificate like the client port.
 */
function metricsEndpoint({ metricsPort }: Cluster, { client, settings }: Node): AddressAndPort | undefined {
  if (metricsPort !== undefined) return { address: client.listen, port: metricsPort }
  return (settings['listen-metrics-urls'] ?? '')
    .split(',')
    .flatMap((url) => (url.startsWith('http:') ? (socketAddressIn(url) ?? []) : []))
    .find(({ address }) => isAddress(address) && !isLoopback(address))
}
