import { isIP, isIPv4 } from 'node:net'

import { canonicalIp } from '#pki/sans.ts'

/** Writes an address or name in one form, so that equal ones have equal texts. */
export function canonicalAddress(text: string): string {
  return canonicalIp(text) ?? text.toLowerCase().replace(/\.$/, '')
}

export function isAddress(text: string): boolean {
  return isIP(text) !== 0
}

/** Returns why members and clients cannot connect to an address, or undefined if it is an IP address or DNS name. */
export function addressProblem(text: string): string | undefined {
  if (isWildcard(text)) return `${text} is an address to listen on, not one to connect to`
  if (isIP(text) !== 0) return scopeProblem(text)
  return notAnAddress(text) ?? nameProblem(text)
}

/** Returns why etcd cannot listen on an address, or undefined if it is an IP address. */
export function listenProblem(text: string): string | undefined {
  if (isIP(text) !== 0) return scopeProblem(text)
  return notAnAddress(text) ?? `${quoted(text)} is a name; etcd listens on addresses only (0.0.0.0 or :: for all)`
}

/** A subject alternative name may begin with a wildcard label. */
export function sanProblem(text: string): string | undefined {
  if (isIP(text) !== 0) return scopeProblem(text)
  return notAnAddress(text) ?? nameProblem(text.replace(/^\*\.(?=.)/, ''))
}

/** An SSH host may also be a `Host` of the OpenSSH configuration, which allows more characters than DNS. */
export function sshHostProblem(text: string): string | undefined {
  if (isIP(text) !== 0 || /^[0-9a-f:.]+%[\w.-]+$/i.test(text)) return undefined
  if (text.includes('@')) return `set the user as ssh.user, not before the host`
  return notAnAddress(text) ?? (/^[\w][\w.-]*$/.test(text) ? undefined : `${quoted(text)} is not a host name`)
}

function isWildcard(text: string): boolean {
  return isIP(text) !== 0 && (text === '0.0.0.0' || canonicalIp(text) === '::')
}

/** Quotes a text of the inventory for a message: on one line, and shortened. */
export function quoted(text: string): string {
  const shown = text.length > 60 ? `${text.slice(0, 60)}…` : text
  return JSON.stringify(shown)
}

function scopeProblem(address: string): string | undefined {
  if (address.includes('%'))
    return `${quoted(address)} has a zone, which etcd's URLs cannot contain: use an address that is not link-local`
  const canonical = canonicalIp(address) ?? address
  if (/^fe[89ab]/.test(canonical))
    return `${address} is link-local: it can be a different host on each network interface`
  if (!isIPv4(address) && isIPv4(canonical)) return `${address} is an IPv4-mapped IPv6 address: write ${canonical}`
  return undefined
}

function notAnAddress(text: string): string | undefined {
  if (text === '') return 'is empty'
  if (text.trim() !== text) return `${quoted(text)} begins or ends with a space: delete it`
  if (/^[a-z]+:\/\//i.test(text)) return `${quoted(text)} is a URL: write only the address`
  if (/^\[.*\]$/.test(text)) return `write ${text.slice(1, -1)} without the brackets`
  if (/^[^:]+:\d+$/.test(text) || /^\[.*\]:\d+$/.test(text))
    return `${quoted(text)} contains a port: set it with the key port`
  if (text.includes('/')) return `${quoted(text)} contains a slash: write only the address`
  if (/^[\d.]+$/.test(text)) return `${quoted(text)} is not an IPv4 address`
  if (text.includes(':')) return `${quoted(text)} is not an IPv6 address`
  return undefined
}

function nameProblem(text: string): string | undefined {
  const name = text.replace(/\.$/, '')
  if (name.length > 253) return `a DNS name has at most 253 characters, this one has ${name.length}`
  const wrong = name.split('.').find((label) => !/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/i.test(label))
  return wrong === undefined ? undefined : `${quoted(text)} is neither an address nor a DNS name`
}
