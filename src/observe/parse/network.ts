import { plainWord } from '#base/plain-word.ts'
import type { ProbeOutput } from '#engine/playbook.ts'
import { isLoopback } from '#inventory/network/urls.ts'
import { canonicalIp } from '#pki/sans.ts'
import { virtualDevice } from '../certificate-addresses.ts'
import type { ObservedAddress, OtherEtcd, ObservedPeerPort, ReachedHost, ObservedSocket } from '../state.ts'

/**
 * Parses one address of a host, as `ip` prints it: `10.0.0.1/24 eth0 brd 10.0.0.255 scope global secondary eth0`. From
 * /proc, an IPv6 address is 32 hex digits, followed by its device only. Undefined for loopback and invalid addresses.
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

/**
 * Parses a listening socket from /proc/net/tcp or tcp6: `0: 0B60D50A:094B 00000000:0000 0A … 0 0 12345 …`. The address
 * is little-endian words in hex, and the inode is the tenth field.
 */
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
 * Whether a route makes the host connect from this address. Each of the `lines` has the source address and the device
 * of a route. Routes of container networks are ignored, as they do not lead to other hosts.
 */
export function isRouteSource({ address }: ObservedAddress, lines: readonly string[]): boolean {
  return lines.some((line) => {
    const [source = '', device = ''] = line.split(' ')
    return canonicalIp(source) === address && !virtualDevice.test(device)
  })
}

/** probe/peers.sh prints `NODE resolves ADDRESS` for each DNS name, and `NODE RESULT` for each connection. */
const resolvesWord = 'resolves'

/** Parses whether the network lets this host reach the peer port of each other node, as tested before a bootstrap. */
export function readPeers(output: ProbeOutput | undefined): ReachedHost['peers'] {
  // Nothing listens at the peer port before the member starts, so a refused connection counts as open.
  return new Map([...portsIn(output)].map(([name, port]) => [name, port === 'refused' ? 'open' : port]))
}

/**
 * Like `readPeers`, but keeps `refused`: a running member should accept the connection. The output of peers.sh is
 * stored under `peers` if it ran before a bootstrap, and under `peer-ports` if it ran for a check of the quorum.
 */
export function readPeerPorts(
  outputs: Readonly<Record<string, ProbeOutput>>,
): Pick<ReachedHost, 'peerPorts' | 'peerAddresses'> {
  const output = outputs['peers'] ?? outputs['peer-ports']
  return { ...(output && { peerPorts: portsIn(output) }), peerAddresses: readPeerAddresses(output) }
}

function portsIn(output: ProbeOutput | undefined): Map<string, ObservedPeerPort> {
  return new Map(
    peerLines(output)
      .filter(([, code]) => code !== resolvesWord)
      .map(([name, code]) => {
        if (code === 'unresolved' || code === 'rejected' || code === 'unroutable' || code === 'refused')
          return [name, code]
        // Any other result is the exit status of the attempt. 124 comes from `timeout`: the connection got no answer.
        return [name, code === '124' ? 'blocked' : 'open']
      }),
  )
}

/** The address that this host finds for the name of each other node. */
function readPeerAddresses(output: ProbeOutput | undefined): NonNullable<ReachedHost['peerAddresses']> {
  return new Map(
    peerLines(output).flatMap(([name, code, address]) => {
      const resolved =
        code === resolvesWord ? (canonicalIp(address ?? '') ?? (address && plainWord(address))) : undefined
      return resolved === undefined ? [] : [[name, resolved]]
    }),
  )
}

/** Splits the lines of peers.sh into words. Lines that begin with `#@` are markers, not results. */
function peerLines(output: ProbeOutput | undefined): [name: string, code: string, address: string | undefined][] {
  const lines = output?.stdout.split('\n').filter((line) => line !== '' && !line.startsWith('#@ ')) ?? []
  return lines.map((line) => {
    const [name = '', code = '', address] = line.split(' ')
    return [name, code, address]
  })
}

/**
 * Parses the etcd processes outside our service. Each begins with its PID and unit, as in `.1234 my-etcd.service`. Then
 * come `managed` if etcd-deploy wrote that unit, `unkillable`, and `socket INODE` or `folder PATH` for what it has open.
 */
export function readOthers(lines: string[], listening: (ObservedSocket & { inode: string })[]): OtherEtcd[] {
  const others: OtherEtcd[] = []
  for (const line of lines) {
    const spaceIndex = line.indexOf(' ')
    const word = line.slice(0, spaceIndex)
    const rest = line.slice(spaceIndex + 1)
    if (line.startsWith('.')) others.push({ pid: word.slice(1), unit: rest, listening: [], folders: [] })
    const last = others.at(-1)
    if (word === 'managed' && last !== undefined) last.isManaged = true
    if (word === 'unkillable' && last !== undefined) last.isUnkillable = true
    if (word === 'folder') last?.folders.push(rest)
    if (word === 'socket')
      last?.listening.push(
        ...listening.filter(({ inode }) => inode === rest).map(({ address, port }) => ({ address, port })),
      )
  }
  return others
}
