import { socketAddressText } from '#base/place-text.ts'
import { layoutOf } from '#deployed/layout.ts'
import { textFile, type DesiredFile } from '#desired/file.ts'
import type { UnmanagedMember } from '#etcd/found-member.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { canonicalAddress } from '#inventory/network/address.ts'
import { withMetricsPort } from '#inventory/network/listeners.ts'
import { isWildcard, listenClientUrls, listenPeerUrls } from '#inventory/network/urls.ts'
import type { ReachedHost } from '#observe/state.ts'

/**
 * A conversion, in which etcd-deploy takes a member over from another tool, must not change what others see of it. This
 * is such a change that the host has found: in a listening socket, a client's access or another unit.
 */
export interface OutsideDifference {
  kind: 'socket' | 'client' | 'unit'
  text: string
}

/**
 * Builds the file that tells outside-view.sh what to compare before and after the conversion: the member's listening
 * ports, and which clients it admits. The file stays on the host, so a resumed conversion makes the same checks.
 */
export function checksFile(cluster: Cluster, node: Node, unmanagedMember: UnmanagedMember): DesiredFile {
  const { adoptedDir, adminDir } = layoutOf(cluster)
  const planned = {
    client: listenClientUrls(cluster, node),
    other: [
      ...listenPeerUrls(cluster, node),
      ...urlsIn(withMetricsPort(cluster, node).settings['listen-metrics-urls']),
    ],
  }
  // Leave out etcd-deploy's own client certificate: its CA may be one that only the converted member trusts.
  const clients = (unmanagedMember.clients ?? []).filter(({ cert }) => !cert.startsWith(`${adminDir}/`))
  const text = checkLines({ ...unmanagedMember, clients }, planned).join('\n')
  return textFile(`${adoptedDir}/checks`, `${text}\n`, { mode: 0o600, owner: 'root', group: 'root' })
}

/**
 * Returns the lines of that file: `port` for a port to compare, `client` for a connection to try, and `accept` for a
 * difference to which the user has agreed. `planned` has the URLs at which the converted member will listen.
 */
export function checkLines(
  unmanagedMember: UnmanagedMember,
  planned: Record<'client' | 'other', readonly string[]>,
): string[] {
  const { settings, accepted: { sockets: acceptsSocketChanges = false, clients: acceptsClientChanges = false } = {} } =
    unmanagedMember
  const plannedUrls = [...planned.client, ...planned.other]
  const currentUrls = [
    ...currentClientUrls(unmanagedMember),
    ...urlsIn(settings['listen-peer-urls'] ?? 'http://localhost:2380'),
    ...urlsIn(settings['listen-metrics-urls']),
    ...urlsIn(settings['listen-client-http-urls']),
  ]
  const changedUrls = [...currentUrls, ...plannedUrls].filter(
    (url) => currentUrls.includes(url) !== plannedUrls.includes(url),
  )
  const acceptedPorts = new Set(acceptsSocketChanges ? changedUrls.flatMap(portOf) : [])
  const unchangedClientUrls = localUrls(currentClientUrls(unmanagedMember)).filter((url) =>
    localUrls(planned.client).includes(url),
  )
  return [
    ...[...new Set(plannedUrls.flatMap(portOf))].map((port) => `port ${port}`),
    ...[...acceptedPorts].map((port) => `accept port ${port}`),
    ...(acceptsClientChanges ? ['accept clients'] : []),
    ...clientsOf(unmanagedMember)
      // If the user has accepted a change of a port's sockets, check only the URLs that the member keeps.
      .filter(([url]) => unchangedClientUrls.includes(url) || !portOf(url).some((port) => acceptedPorts.has(port)))
      // Skip a container's files (under /proc), which disappear with it, and words that would break the line's format.
      .filter((words) => !words.some((word) => /^\/proc\/|[\t\n]/.test(word)))
      .map((words) => `client ${words.map((word) => word || '-').join('\t')}`),
  ]
}

/** Returns the port in the notation of /proc/net/tcp. */
function portOf(url: string): string[] {
  const port = socketAddressIn(url)?.port
  return port === undefined ? [] : [port.toString(16).toUpperCase().padStart(4, '0')]
}

function urlsIn(list = ''): string[] {
  return list.split(/[\s,]+/).filter((url) => url !== '')
}

/** Reads the differences from the output of convert-member.sh or revert-member.sh. */
export function differencesIn(stdout: string, hostState: Pick<ReachedHost, 'machine'>): OutsideDifference[] {
  return [...stdout.matchAll(/^#@ differs (\S+) (.*)$/gm)].map(([, what, rest = '']): OutsideDifference => {
    if (what === 'unit') return { kind: 'unit', text: `the unit ${rest} is no longer active` }
    if (what === 'client') return { kind: 'client', text: clientText(rest) }
    return {
      kind: 'socket',
      text: `it ${what === 'opened' ? 'also' : 'no longer'} listens on ${socketText(rest, hostState)}`,
    }
  })
}

export function conversionAdvice(differences: readonly OutsideDifference[], host: string): string[] {
  const advice = differences.map(({ kind }) =>
    kind === 'unit'
      ? `see why it stopped, on ${host}: journalctl -u UNIT; if it ends when it loses etcd, give it Restart=always, or stop it during the conversion`
      : 'set the addresses and TLS settings of the running etcd in the inventory, also in service.dropIn, then convert again',
  )
  return [...new Set(advice)]
}

type Client = [url: string, ca: string, cert: string, key: string]

/** Limits the client certificates to test, because each test is a process on the host and all run at once. */
const maxCertificates = 16

function currentClientUrls({ settings }: UnmanagedMember): string[] {
  return urlsIn(settings['listen-client-urls'] ?? 'http://localhost:2379')
}

/** Returns the URLs at which the host itself reaches these listeners. */
function localUrls(listeners: readonly string[]): string[] {
  return listeners.flatMap((url) => {
    const scheme = /^https?:/.exec(url)?.[0]
    const listener = socketAddressIn(url)
    if (scheme === undefined || listener === undefined) return []
    const address = isWildcard(listener.address) || listener.address === 'localhost' ? '127.0.0.1' : listener.address
    return [`${scheme}//${socketAddressText({ address, port: listener.port })}`]
  })
}

/**
 * Lists the connections to try: both schemes without a certificate, and each client certificate of the host. An empty
 * string stands for no file.
 */
function clientsOf(unmanagedMember: UnmanagedMember): Client[] {
  const { access, clients = [] } = unmanagedMember
  const urls = localUrls(currentClientUrls(unmanagedMember))
  const withoutCertificate = [...new Set(urls.map((url) => url.replace(/^https?:/, '')))].flatMap(
    (urlWithoutScheme): Client[] => {
      const both = [`https:${urlWithoutScheme}`, `http:${urlWithoutScheme}`]
      // If a port serves both schemes, try only https: older releases of etcd then answer over http only after some of
      // their starts (etcd issue 15495).
      return both.slice(0, both.every((url) => urls.includes(url)) ? 1 : 2).map((url) => [url, '', '', ''])
    },
  )
  const url = urls.find((each) => each.startsWith('https:'))
  if (url === undefined) return withoutCertificate
  const withCertificate = clients.slice(0, maxCertificates).map(({ cert, key }): Client => [url, '', cert, key])
  // This client also verifies the certificate of the member.
  const verifying: Client[] = access.ca === '' ? [] : [[access.url, access.ca, access.cert, access.key]]
  return [...withoutCertificate, ...verifying, ...withCertificate]
}

/** Words for the outcomes of a test connection. The script's other outcomes are printed as they are. */
const outcomeTexts: Partial<Record<string, string>> = {
  forbidden: 'a user without permission',
  anonymous: 'asked for a login',
}

function clientText(line: string): string {
  const [was = '', is = '', url = '', ...path] = line.split(' ')
  const cert = path.join(' ')
  const client = cert === '-' ? 'without a certificate' : `with the certificate ${cert}`
  return `a client ${client} was ${outcomeTexts[was] ?? was} at ${url}, and is now ${outcomeTexts[is] ?? is}`
}

/** The kernel prints an address as words of four bytes, in the byte order of the machine. */
function socketText(socket: string, { machine }: Pick<ReachedHost, 'machine'>): string {
  const [hex = '', port = ''] = socket.split(':')
  const bytes = Buffer.from(hex, 'hex')
  if (machine !== 's390x' && bytes.length % 4 === 0) bytes.swap32()
  const address = bytes.length === 4 ? bytes.join('.') : (bytes.toString('hex').match(/.{4}/g) ?? []).join(':')
  return socketAddressText({ address: canonicalAddress(address), port: Number.parseInt(port, 16) })
}
