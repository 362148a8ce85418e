import { socketAddressIn } from '#etcd/reported-url.ts'
import type { ClientEndpoint } from '../model.ts'
import { isLoopback, isWildcard } from './urls.ts'

/**
 * The addresses on which an endpoint listens: the first one (`listen`), further ones (`alsoListen`), and for clients
 * how 127.0.0.1 is served (`loopback`).
 */
export type Listening = Pick<ClientEndpoint, 'listen' | 'alsoListen' | 'loopback'>

/**
 * Normalizes listen addresses, so that endpoints with the same sockets compare equal. For a client endpoint, `loopback`
 * says whether etcd also listens on 127.0.0.1, and 'http' that it does so without TLS. It is undefined for peers.
 */
export function listening(addresses: readonly string[], loopback?: boolean | 'http'): Listening {
  const all = [...new Set(addresses)]
  const outside = all.filter((each) => !isLoopback(each))
  const local = all.filter(isLoopback)
  // A client endpoint gets 127.0.0.1 by default, so that address need not be listed.
  const isImplicitLoopback = loopback !== undefined && outside.length > 0 && local.join() === '127.0.0.1'
  const [listen = '0.0.0.0', ...alsoListen] = [...outside, ...(isImplicitLoopback ? [] : local)]
  const hasNoLoopback = loopback === false && local.length === 0 && !all.some(isWildcard)
  return {
    listen,
    ...(alsoListen.length > 0 && { alsoListen }),
    ...(hasNoLoopback && { loopback: false }),
    ...(loopback === 'http' && { loopback }),
  }
}

/** Reads the value of `listen-client-urls` or `listen-peer-urls`. Returns undefined if it has no TCP socket. */
export function listeningAt(urls: string, kind: 'client' | 'peer'): Listening | undefined {
  const sockets = listenSockets(urls)
  if (sockets.length === 0) return undefined
  const addresses = sockets.map(({ address }) => address)
  if (kind === 'peer') return listening(addresses)
  const local = sockets.filter(({ address }) => isLoopback(address))
  // The member uses TLS, but not on its loopback addresses.
  const isPlain = local.length > 0 && !local.some(({ hasTls }) => hasTls) && sockets.some(({ hasTls }) => hasTls)
  return listening(addresses, isPlain ? 'http' : local.length > 0)
}

export interface ListenSocket {
  address: string
  port: number
  hasTls: boolean
}

/** The TCP sockets in a list of URLs. Go binds `localhost` to 127.0.0.1, and a URL without a host to all addresses. */
export function listenSockets(urls: string): ListenSocket[] {
  return urls.split(',').flatMap((text) => {
    const url = text.trim().replace('://:', '://0.0.0.0:')
    const endpoint = /^https?:/.test(url) ? socketAddressIn(url) : undefined
    if (endpoint === undefined) return []
    const address = endpoint.address === 'localhost' ? '127.0.0.1' : endpoint.address
    return [{ address, port: endpoint.port, hasTls: url.startsWith('https:') }]
  })
}
