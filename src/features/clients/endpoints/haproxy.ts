import { usageError } from '#base/errors.ts'
import { placeText } from '#base/place-text.ts'
import { quoteIfNeeded } from '#base/quote.ts'
import { atLeast, minorSeries } from '#etcd/releases/versions.ts'
import { placeIn } from '#etcd/reported-url.ts'
import { timingOf } from '#etcd/settings/setting-rules.ts'
import { parseJump } from '#inventory/jump-text.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { addressProblem, canonicalAddress, isAddress, quoted } from '#inventory/network/address.ts'
import { isLoopback, isWildcard } from '#inventory/network/urls.ts'
import type { ClientAccess } from './client-settings.ts'
import { covers, toAddNames } from './server-names.ts'

interface Place {
  address: string
  port: number
}

/**
 * Returns a complete haproxy.cfg. Only the health checks use the files, because TLS of the clients is passed through.
 * It has no `observe layer4`: with `shutdown-sessions`, that closes the connection that finds a member stopped, instead
 * of passing it to another.
 */
export function haproxyConfig(cluster: Cluster, listen: Place, files: Omit<ClientAccess, 'endpoints'>): string {
  const { name, nodes } = cluster
  const buffer = '\n  # The check must read far into /metrics.\n  tune.bufsize 262144'
  const waitMs = 2 * Math.max(1000, ...nodes.map(({ settings }) => timingOf(settings).electionMs))
  const key = '\n  # Finds NAME.key beside NAME.crt.\n  ssl-load-extra-del-ext'
  return `# Written by etcd-deploy endpoints --for haproxy. Write it again after a change of members or an upgrade.
global
  log /dev/log daemon notice
  user haproxy
  group haproxy${files.certFile === undefined ? '' : key}${learnersPass(cluster) ? buffer : ''}

listen etcd-${name}
  bind ${placeText(listen)}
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
${nodes.map((node) => `  ${serverLine(node, files)}\n`).join('')}`
}

/** Whether a check must use a client port, and with TLS the files of a client. */
export function checksClientPort({ nodes }: Cluster): boolean {
  return nodes.some((node) => metricsPlace(node) === undefined)
}

/** Parses `--listen`: `ADDRESS`, `ADDRESS:PORT` or `[IPV6]:PORT`. */
export function listenPlace(text = '127.0.0.1'): Place {
  const { user, host, port = 2379 } = parseJump(text.replace(/^\*?(?=:\d+$)/, '0.0.0.0'))
  const isValid = user === undefined && port >= 1 && port <= 65535 && (isWildcard(host) || !addressProblem(host))
  if (isValid) return { address: canonicalAddress(host), port }
  throw usageError(
    `--listen: ${quoted(text)} is not an address with an optional port`,
    'example: --listen 10.0.0.9:2379',
  )
}

/** Warns if clients would reject the members behind this address. `common`: the names in all server certificates. */
export function listenWarnings(cluster: Cluster, common: readonly string[], { address }: Place): string[] {
  if (cluster.tls.mode === 'off' || covers(common, address)) return []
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
  if (!learnersPass(cluster)) return [`option httpchk GET ${path}`]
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
 * `/readyz` is preferred, because a full quota makes `/health` fail on all members, unless the release supports
 * `exclude`. With `enable-v2`, the client port has no `/readyz`.
 */
function hasReadyz({ version, nodes }: Cluster): boolean {
  const lacksIt = nodes.some((node) => node.settings['enable-v2'] === 'true' && metricsPlace(node) === undefined)
  return !lacksIt && atLeast(version, minorSeries(version) === '3.4' ? '3.4.29' : '3.5.11')
}

/** Learners exist from 3.4 on. `/health` is true on them, and so is `/readyz` before 3.5.19. */
function learnersPass(cluster: Cluster): boolean {
  return atLeast(cluster.version, '3.4') && !(hasReadyz(cluster) && atLeast(cluster.version, '3.5.19'))
}

function serverLine(node: Node, { caFile, certFile }: Omit<ClientAccess, 'endpoints'>): string {
  const { advertise, port, listen } = node.client
  const address = advertise[0] ?? node.client.address
  const metrics = metricsPlace(node)
  const words = ['server', node.name, placeText({ address, port })]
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

/** An https metrics port is left out, because it would need a certificate like the client port. */
function metricsPlace({ settings }: Node): Place | undefined {
  return (settings['listen-metrics-urls'] ?? '')
    .split(',')
    .flatMap((url) => (url.startsWith('http:') ? (placeIn(url) ?? []) : []))
    .find(({ address }) => isAddress(address) && !isLoopback(address))
}
