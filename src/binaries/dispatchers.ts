import { X509Certificate } from 'node:crypto'
import { isIPv6 } from 'node:net'
import { checkServerIdentity, createSecureContext, getCACertificates, type PeerCertificate } from 'node:tls'

import type { Dispatcher } from 'undici'

import type { Proxy } from './proxy.ts'

/** The connections for downloads: direct ones, and those through each proxy. */
export interface Dispatchers {
  through(proxy: Proxy | undefined): Dispatcher
  close(): Promise<void>
}

export async function openDispatchers(connectTimeout: number): Promise<Dispatchers> {
  const { Agent, Pool, ProxyAgent, Socks5ProxyAgent } = await import('undici')
  const trusted = { secureContext: createSecureContext({ ca: trustedCas() }), checkServerIdentity: checkName }
  const opened = new Map<string | undefined, Dispatcher>()

  function open(proxy: URL | undefined): Dispatcher {
    if (proxy === undefined) return new Agent({ connectTimeout, connect: trusted })
    // With `proxyTls`, undici would also speak TLS to a SOCKS proxy.
    if (proxy.protocol === 'socks5:') return new Socks5ProxyAgent(proxy, { connectTimeout, requestTls: trusted })
    return new ProxyAgent({
      uri: proxy.href,
      connectTimeout,
      requestTls: trusted,
      proxyTls: trusted,
      // The timeouts of a request do not cover the proxy's answer to CONNECT.
      clientFactory: (origin, options) => new Pool(origin, { ...options, headersTimeout: connectTimeout }),
    })
  }

  return {
    through(proxy) {
      const dispatcher = opened.get(proxy?.url.href) ?? open(proxy?.url)
      opened.set(proxy?.url.href, dispatcher)
      return dispatcher
    },
    async close() {
      await Promise.all([...opened.values()].map((dispatcher) => dispatcher.destroy()))
    },
  }
}

/** Adds the machine's trust store, which may contain a company's own CA. Node.js does not read it by default. */
function trustedCas(): string[] {
  return [...new Set([...getCACertificates('default'), ...getCACertificates('system')])]
}

/**
 * Also accepts an IPv6 address that the certificate lists, because some releases of Node.js never match such an
 * address.
 */
function checkName(host: string, certificate: PeerCertificate): Error | undefined {
  const hasAddress = isIPv6(host) && new X509Certificate(certificate.raw).checkIP(host) !== undefined
  return hasAddress ? undefined : checkServerIdentity(host, certificate)
}
