import { placeText } from '#base/place-text.ts'
import { layoutOf } from '#deployed/layout.ts'
import { textFile, type DesiredFile } from '#desired/file.ts'
import type { FoundMember } from '#etcd/found-member.ts'
import { placeIn } from '#etcd/reported-url.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { canonicalAddress } from '#inventory/network/address.ts'
import { isWildcard, listenClientUrls, listenPeerUrls } from '#inventory/network/urls.ts'
import type { ReachedHost } from '#observe/state.ts'

/** Something that the host saw before a conversion, and no longer sees after it. */
export interface OutsideDifference {
  kind: 'socket' | 'client' | 'unit'
  text: string
}

/** Lists the checks for outside-view.sh. The file stays on the host, so a resumed conversion makes the same checks. */
export function checksFile(cluster: Cluster, node: Node, found: FoundMember): DesiredFile {
  const { adoptedDir, adminDir } = layoutOf(cluster)
  const planned = {
    client: listenClientUrls(cluster, node),
    other: [...listenPeerUrls(cluster, node), ...urlsIn(node.settings['listen-metrics-urls'])],
  }
  // Our own certificate may be of a CA that only the converted member trusts.
  const clients = (found.clients ?? []).filter(({ cert }) => !cert.startsWith(`${adminDir}/`))
  const text = checkLines({ ...found, clients }, planned).join('\n')
  return textFile(`${adoptedDir}/checks`, `${text}\n`, { mode: 0o600, owner: 'root', group: 'root' })
}

/** `planned`: the URLs at which the converted member will listen. */
export function checkLines(found: FoundMember, planned: Record<'client' | 'other', readonly string[]>): string[] {
  const { settings, accepted: { sockets = false, clients = false } = {} } = found
  const after = [...planned.client, ...planned.other]
  const before = [
    ...foundUrls(found),
    ...urlsIn(settings['listen-peer-urls'] ?? 'http://localhost:2380'),
    ...urlsIn(settings['listen-metrics-urls']),
    ...urlsIn(settings['listen-client-http-urls']),
  ]
  const changed = [...before, ...after].filter((url) => before.includes(url) !== after.includes(url))
  const accepted = new Set(sockets ? changed.flatMap(portOf) : [])
  const kept = dialled(foundUrls(found)).filter((url) => dialled(planned.client).includes(url))
  return [
    ...[...new Set(after.flatMap(portOf))].map((port) => `port ${port}`),
    ...[...accepted].map((port) => `accept port ${port}`),
    ...(clients ? ['accept clients'] : []),
    ...clientsOf(found)
      // If the user has accepted a change of a port's sockets, check only the URLs that the member keeps.
      .filter(([url]) => kept.includes(url) || !portOf(url).some((port) => accepted.has(port)))
      // The files of a container disappear with it.
      .filter((words) => !words.some((word) => /^\/proc\/|[\t\n]/.test(word)))
      .map((words) => `client ${words.map((word) => word || '-').join('\t')}`),
  ]
}

/** In the kernel's notation. */
function portOf(url: string): string[] {
  const port = placeIn(url)?.port
  return port === undefined ? [] : [port.toString(16).toUpperCase().padStart(4, '0')]
}

function urlsIn(list = ''): string[] {
  return list.split(/[\s,]+/).filter((url) => url !== '')
}

/** Reads the differences from the output of convert-member.sh or revert-member.sh. */
export function differencesIn(stdout: string, on: Pick<ReachedHost, 'machine'>): OutsideDifference[] {
  return [...stdout.matchAll(/^#@ differs (\S+) (.*)$/gm)].map(([, what, rest = '']): OutsideDifference => {
    if (what === 'unit') return { kind: 'unit', text: `the unit ${rest} is no longer active` }
    if (what === 'client') return { kind: 'client', text: clientText(rest) }
    return { kind: 'socket', text: `it ${what === 'opened' ? 'also' : 'no longer'} listens on ${socketText(rest, on)}` }
  })
}

export function waysOut(differences: readonly OutsideDifference[], host: string): string[] {
  const advice = differences.map(({ kind }) =>
    kind === 'unit'
      ? `see why it stopped, on ${host}: journalctl -u UNIT; if it ends when it loses etcd, give it Restart=always, or stop it during the conversion`
      : 'set the addresses and TLS settings of the running etcd in the inventory, also in service.dropIn, then convert again',
  )
  return [...new Set(advice)]
}

type Client = [url: string, ca: string, cert: string, key: string]

/** Limits the client certificates to test, because each test is a process on the host and all run at once. */
const mostCertificates = 16

function foundUrls({ settings }: FoundMember): string[] {
  return urlsIn(settings['listen-client-urls'] ?? 'http://localhost:2379')
}

/** Returns the URLs at which the host itself reaches these listeners. */
function dialled(listeners: readonly string[]): string[] {
  return listeners.flatMap((url) => {
    const [scheme, place] = [/^https?:/.exec(url)?.[0], placeIn(url)]
    if (scheme === undefined || place === undefined) return []
    const address = isWildcard(place.address) || place.address === 'localhost' ? '127.0.0.1' : place.address
    return [`${scheme}//${placeText({ address, port: place.port })}`]
  })
}

function clientsOf(found: FoundMember): Client[] {
  const { access, clients = [] } = found
  const urls = dialled(foundUrls(found))
  const withoutCertificate = [...new Set(urls.map((url) => url.replace(/^https?:/, '')))].flatMap((place): Client[] => {
    const both = [`https:${place}`, `http:${place}`]
    // With both schemes on one port, older releases answer over http only after some of their starts (etcd issue
    // 15495).
    return both.slice(0, both.every((url) => urls.includes(url)) ? 1 : 2).map((url) => [url, '', '', ''])
  })
  const url = urls.find((each) => each.startsWith('https:'))
  if (url === undefined) return withoutCertificate
  const withCertificate = clients.slice(0, mostCertificates).map(({ cert, key }): Client => [url, '', cert, key])
  // This client also verifies the certificate of the member.
  const verifying: Client[] = access.ca === '' ? [] : [[access.url, access.ca, access.cert, access.key]]
  return [...withoutCertificate, ...verifying, ...withCertificate]
}

const answers: Partial<Record<string, string>> = {
  forbidden: 'a user without permission',
  anonymous: 'asked for a login',
}

function clientText(line: string): string {
  const [was = '', is = '', url = '', ...path] = line.split(' ')
  const cert = path.join(' ')
  const client = cert === '-' ? 'without a certificate' : `with the certificate ${cert}`
  return `a client ${client} was ${answers[was] ?? was} at ${url}, and is now ${answers[is] ?? is}`
}

/** The kernel prints an address as words of four bytes, in the byte order of the machine. */
function socketText(socket: string, { machine }: Pick<ReachedHost, 'machine'>): string {
  const [hex = '', port = ''] = socket.split(':')
  const bytes = Buffer.from(hex, 'hex')
  if (machine !== 's390x' && bytes.length % 4 === 0) bytes.swap32()
  const address = bytes.length === 4 ? bytes.join('.') : (bytes.toString('hex').match(/.{4}/g) ?? []).join(':')
  return placeText({ address: canonicalAddress(address), port: Number.parseInt(port, 16) })
}
