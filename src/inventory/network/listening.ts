import { placeIn } from '#etcd/reported-url.ts'
import type { ClientEndpoint } from '../model.ts'
import { isLoopback, isWildcard } from './urls.ts'

export type Listening = Pick<ClientEndpoint, 'listen' | 'alsoListen' | 'loopback'>

/** Gives equal sockets one form, so that endpoints can be compared. `loopback` is undefined for peers. */
export function listening(addresses: readonly string[], loopback?: boolean | 'http'): Listening {
  const all = [...new Set(addresses)]
  const outside = all.filter((each) => !isLoopback(each))
  const local = all.filter(isLoopback)
  const isAdded = loopback !== undefined && outside.length > 0 && local.join() === '127.0.0.1'
  const [listen = '0.0.0.0', ...alsoListen] = [...outside, ...(isAdded ? [] : local)]
  const hasNone = loopback === false && local.length === 0 && !all.some(isWildcard)
  return {
    listen,
    ...(alsoListen.length > 0 && { alsoListen }),
    ...(hasNone && { loopback: false }),
    ...(loopback === 'http' && { loopback }),
  }
}

/** Reads the value of `listen-client-urls` or `listen-peer-urls`. Returns undefined if it has no TCP socket. */
export function listeningAt(urls: string, kind: 'client' | 'peer'): Listening | undefined {
  const sockets = socketsIn(urls)
  if (sockets.length === 0) return undefined
  const addresses = sockets.map(({ address }) => address)
  if (kind === 'peer') return listening(addresses)
  const local = sockets.filter(({ address }) => isLoopback(address))
  const isPlain = local.length > 0 && !local.some(({ hasTls }) => hasTls) && sockets.some(({ hasTls }) => hasTls)
  return listening(addresses, isPlain ? 'http' : local.length > 0)
}

export interface Socket {
  address: string
  port: number
  hasTls: boolean
}

/** The TCP sockets in a list of URLs. Go binds `localhost` to 127.0.0.1, and a URL without a host to all addresses. */
export function socketsIn(urls: string): Socket[] {
  return urls.split(',').flatMap((text) => {
    const url = text.trim().replace('://:', '://0.0.0.0:')
    const place = /^https?:/.test(url) ? placeIn(url) : undefined
    if (place === undefined) return []
    const address = place.address === 'localhost' ? '127.0.0.1' : place.address
    return [{ address, port: place.port, hasTls: url.startsWith('https:') }]
  })
}
