import { plainWord } from '#base/plain-word.ts'
import type { ProbeOutput } from '#engine/playbook.ts'
import { isLoopback } from '#inventory/network/urls.ts'
import { canonicalIp } from '#pki/sans.ts'
import { virtualDevice } from '../certificate-addresses.ts'
import type { ObservedAddress, OtherEtcd, PeerPort, ReachedHost, ObservedSocket } from '../state.ts'

/**
 * `10.0.0.1/24 eth0 brd 10.0.0.255 scope global secondary eth0`. From /proc, an IPv6 address is 32 hex digits, followed
 * by its device only.
 */
export function readAddress(line: string): ObservedAddress | undefined {
  const [text = '', device = '', ...words] = line.split(/\s+/)
  const [written = '', prefix] = text.split('/')
  const address = /^[0-9a-f]{32}$/.test(written) ? written.match(/.{4}/g)?.join(':') : written
  const canonical = canonicalIp(address ?? '')
  if (canonical === undefined || isLoopback(canonical)) return undefined
  if (prefix !== undefined && !(/^\d{1,3}$/.test(prefix) && Number(prefix) <= (canonical.includes(':') ? 128 : 32)))
    return undefined
  const flags = words.filter((word) => ['secondary', 'dynamic', 'deprecated', 'temporary'].includes(word))
  return { address: canonical, device, ...(prefix === undefined ? {} : { prefix: Number(prefix) }), flags }
}

/** `0: 0B60D50A:094B 00000000:0000 0A … 0 0 12345 …`: little-endian words in hex; the inode last. */
export function readListening(line: string): (ObservedSocket & { inode: string }) | undefined {
  const fields = line.trim().split(/\s+/)
  const [hex, port] = /^([\da-f]{8}|[\da-f]{32}):([\da-f]{1,4})$/i.exec(fields[1] ?? '')?.slice(1) ?? []
  if (hex === undefined || port === undefined) return undefined
  const bytes = hex.match(/.{8}/g)?.flatMap((word) => word.match(/../g)?.toReversed() ?? []) ?? []
  const address = hex.length === 8 ? bytes.map((byte) => Number.parseInt(byte, 16)).join('.') : ipv6(bytes)
  return { address, port: Number.parseInt(port, 16), inode: fields[9] ?? '' }
}

function ipv6(bytes: string[]): string {
  const words = bytes.join('').match(/.{4}/g)?.join(':') ?? '::'
  return new URL(`http://[${words}]`).hostname.slice(1, -1)
}

/**
 * Each of the `lines` has the source address and the device of a route. Routes of container networks are ignored, as
 * they do not lead to other hosts.
 */
export function isRouteSource({ address }: ObservedAddress, lines: readonly string[]): boolean {
  return lines.some((line) => {
    const [source = '', device = ''] = line.split(' ')
    return canonicalIp(source) === address && !virtualDevice.test(device)
  })
}

const resolves = 'resolves'

export function readPeers(output: ProbeOutput | undefined): ReachedHost['peers'] {
  // Before the start of a member, nothing listens at its port.
  return new Map([...portsIn(output)].map(([name, port]) => [name, port === 'refused' ? 'open' : port]))
}

/** Reads the output of either probe of the peers. */
export function readPeerPorts(
  outputs: Readonly<Record<string, ProbeOutput>>,
): Pick<ReachedHost, 'peerPorts' | 'peerAddresses'> {
  const output = outputs['peers'] ?? outputs['peer-ports']
  return { ...(output && { peerPorts: portsIn(output) }), peerAddresses: readPeerAddresses(output) }
}

function portsIn(output: ProbeOutput | undefined): Map<string, PeerPort> {
  return new Map(
    peerLines(output)
      .filter(([, code]) => code !== resolves)
      .map(([name, code]) => {
        if (code === 'unresolved' || code === 'rejected' || code === 'unroutable' || code === 'refused')
          return [name, code]
        return [name, code === '124' ? 'blocked' : 'open']
      }),
  )
}

/** The address that this host finds for the name of each other node. */
function readPeerAddresses(output: ProbeOutput | undefined): NonNullable<ReachedHost['peerAddresses']> {
  return new Map(
    peerLines(output).flatMap(([name, code, address]) => {
      const found = code === resolves ? (canonicalIp(address ?? '') ?? (address && plainWord(address))) : undefined
      return found === undefined ? [] : [[name, found]]
    }),
  )
}

function peerLines(output: ProbeOutput | undefined): [name: string, code: string, address: string | undefined][] {
  const lines = output?.stdout.split('\n').filter((line) => line !== '' && !line.startsWith('#@ ')) ?? []
  return lines.map((line) => {
    const [name = '', code = '', address] = line.split(' ')
    return [name, code, address]
  })
}

/** `.1234 my-etcd.service`, then a line for each socket and directory that this process has open. */
export function readOthers(lines: string[], listening: (ObservedSocket & { inode: string })[]): OtherEtcd[] {
  const others: OtherEtcd[] = []
  for (const line of lines) {
    const at = line.indexOf(' ')
    const [word, rest] = [line.slice(0, at), line.slice(at + 1)]
    if (line.startsWith('.')) others.push({ pid: word.slice(1), unit: rest, listening: [], folders: [] })
    const last = others.at(-1)
    if (word === 'managed' && last !== undefined) last.isManaged = true
    if (word === 'folder') last?.folders.push(rest)
    if (word === 'socket')
      last?.listening.push(
        ...listening.filter(({ inode }) => inode === rest).map(({ address, port }) => ({ address, port })),
      )
  }
  return others
}
