import { BlockList, isIP } from 'node:net'

import { usageError } from '#base/errors.ts'

export interface Proxy {
  /** The environment variable that sets it. */
  variable: string
  /** Its protocol is `http:`, `https:` or `socks5:`. */
  url: URL
}

/**
 * Returns the proxy for a request, or undefined for a direct connection. Reads the variables as curl does, except that
 * `HTTP_PROXY` counts too, the proxy for http also serves https, and loopback never uses a proxy.
 */
export function proxyFor(target: URL, env: NodeJS.ProcessEnv): Proxy | undefined {
  const exceptions = `${loopback},${readVariable(env, 'no_proxy')?.value ?? ''}`.split(/[\s,]+/)
  if (exceptions.some((entry) => covers(entry, target))) return undefined
  const forScheme =
    (target.protocol === 'https:' ? readVariable(env, 'https_proxy') : undefined) ?? readVariable(env, 'http_proxy')
  const setting = forScheme ?? readVariable(env, 'all_proxy')
  if (setting === undefined) return undefined
  const { variable, value } = setting
  const url = parseProxy(value)
  if (url !== undefined) return { variable, url }
  // all_proxy may be meant for other programs, with a protocol such as SOCKS4.
  if (forScheme === undefined) return undefined
  // The message omits the value, which may contain a password.
  throw usageError(`the environment variable ${variable} is not the URL of an HTTP, HTTPS or SOCKS5 proxy`, [
    `set it like ${variable}=http://proxy.example.com:3128 or ${variable}=socks5h://proxy.example.com:1080, or unset it`,
    'in a user name or password, write # as %23, / as %2F, ? as %3F and % as %25',
  ])
}

const loopback = 'localhost,127.0.0.0/8,::1'

/** The lower-case variable takes precedence. An empty one counts as unset. */
function readVariable(env: NodeJS.ProcessEnv, name: string): { variable: string; value: string } | undefined {
  return [name, name.toUpperCase()]
    .map((variable) => ({ variable, value: env[variable]?.trim() ?? '' }))
    .find(({ value }) => value !== '')
}

function parseProxy(value: string): URL | undefined {
  // Without a scheme, curl assumes HTTP and port 1080.
  const bare = value.replace(/\/$/, '')
  const complete = value.includes('://') ? value : `http://${bare}${/:\d+$/.test(bare) ? '' : ':1080'}`
  // A SOCKS proxy always gets the name to resolve, so all these schemes mean the same.
  const url = URL.parse(complete.replace(/^socks(5h)?:/i, 'socks5:'))
  if (url === null || url.hostname === '' || !['http:', 'https:', 'socks5:'].includes(url.protocol)) return undefined
  // An @ after the host means that a character in the password has ended the login early.
  if (`${url.pathname}${url.search}${url.hash}`.includes('@')) return undefined
  return isDecodable(url.username) && isDecodable(url.password) ? url : undefined
}

function isDecodable(text: string): boolean {
  try {
    decodeURIComponent(text)
    return true
  } catch {
    return false
  }
}

/** An entry of `no_proxy` is `*`, a domain, an address or a range of addresses, with or without a port. */
function covers(entry: string, target: URL): boolean {
  const [, withoutPort = entry, port] = /^(\[.+\]|[^:]+):(\d+)$/.exec(entry) ?? []
  if (port !== undefined && port !== (target.port || (target.protocol === 'https:' ? '443' : '80'))) return false
  const pattern = normalizeHost(withoutPort)
  const host = normalizeHost(target.hostname)
  if (pattern === '*') return true
  if (isIP(host) !== 0) return isInRange(host, pattern)
  if (pattern.startsWith('*.')) return host.endsWith(pattern.slice(1))
  return pattern !== '' && `.${host}`.endsWith(`.${pattern.replace(/^\./, '')}`)
}

function normalizeHost(host: string): string {
  return host.replaceAll(/[[\]]|\.$/g, '').toLowerCase()
}

function isInRange(address: string, range: string): boolean {
  const [, network = '', prefix] = /^([^/]+)(?:\/(\d+))?$/.exec(range) ?? []
  const maxBits = isIP(network) === 4 ? 32 : 128
  const bits = Number(prefix ?? maxBits)
  if (isIP(network) === 0 || bits > maxBits) return false
  const list = new BlockList()
  list.addSubnet(network, bits, familyOf(network))
  return list.check(address, familyOf(address))
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 4 ? 'ipv4' : 'ipv6'
}
