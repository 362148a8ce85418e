import { isIPv4, isIPv6 } from 'node:net'
import { domainToASCII } from 'node:url'

import { usageError } from '#base/errors.ts'

/** Subject alternative names in canonical form, so that they can be compared. */
export interface Sans {
  dnsNames: string[]
  ipAddresses: string[]
}

/** Splits a mixed list into canonical DNS names and IP addresses, in the same order and without duplicates. */
export function sansOf(names: Iterable<string>): Sans {
  const dnsNames = new Set<string>()
  const ipAddresses = new Set<string>()
  for (const name of names) {
    const address = canonicalIp(name)
    if (address === undefined) dnsNames.add(canonicalDns(name))
    else ipAddresses.add(address)
  }
  return { dnsNames: [...dnsNames], ipAddresses: [...ipAddresses] }
}

/** The canonical form of an address (RFC 5952); undefined if the text is no address. */
export function canonicalIp(text: string): string | undefined {
  if (isIPv4(text)) return text
  const [address = ''] = text.split('%')
  if (!isIPv6(address)) return undefined
  const canonical = new URL(`http://[${address}]/`).hostname.slice(1, -1)
  const mapped = /^::ffff:([0-9a-f]{1,4}):([0-9a-f]{1,4})$/.exec(canonical)
  // Go treats an IPv4-mapped address as IPv4, and its connections come from the IPv4 address.
  return mapped
    ? ipOf(
        Buffer.from(
          mapped
            .slice(1)
            .map((group) => group.padStart(4, '0'))
            .join(''),
          'hex',
        ),
      )
    : canonical
}

/** The address in an iPAddress field of a certificate. */
export function ipOf(bytes: Uint8Array): string {
  if (bytes.length === 4) return bytes.join('.')
  const groups = Buffer.from(bytes).toString('hex').match(/.{4}/g) ?? []
  return canonicalIp(groups.join(':')) ?? groups.join(':')
}

/** Expects a canonical address. */
export function bytesOfIp(address: string): Uint8Array {
  if (!address.includes(':')) return Uint8Array.from(address.split('.').map(Number))
  const [head = '', tail] = address.split('::')
  const groups = (text: string): string[] => (text === '' ? [] : text.split(':'))
  const before = groups(head)
  const after = groups(tail ?? '')
  const zeros = Array.from({ length: 8 - before.length - after.length }, () => '0')
  return Buffer.from([...before, ...zeros, ...after].map((group) => group.padStart(4, '0')).join(''), 'hex')
}

const label = '[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?'
const dnsName = new RegExp(`^(?:\\*\\.)?(?:${label}\\.)*${label}$`)

/** In lower case, without the final dot, and international names in ASCII: Go rejects certificates with other forms. */
function canonicalDns(name: string): string {
  const plain = name.toLowerCase().replace(/\.$/, '')
  // Plain ASCII must not be converted, because `1234` would become an IPv4 address.
  const ascii = /^[\u0020-\u007e]*$/.test(plain) ? plain : domainToASCII(plain)
  if (ascii.length <= 253 && dnsName.test(ascii)) return ascii
  throw usageError(`"${name}" can be neither a DNS name nor an IP address in a certificate`)
}
