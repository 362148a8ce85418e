import type { Dispatcher } from 'undici'

import { DeployError, type Headline } from '#base/errors.ts'
import { localNetworkHints } from '#base/local-network.ts'
import type { Proxy } from './proxy.ts'
import { officialUrl } from './release.ts'

/** A download, with the proxy of its last request: a redirect can lead to a host that needs another one. */
export interface DownloadAttempt {
  url: string
  proxy?: Proxy | undefined
}

/** The error for a download of etcd that the server has answered with something else than the file. */
export function badAnswer(attempt: DownloadAttempt, answer: Dispatcher.ResponseData, detail: string): DeployError {
  const { url } = attempt
  const status = answer.statusCode
  const type = answer.headers['content-type']
  const { code = 'download-failed', message } = statusHeadline(status)
  return new DeployError({
    code,
    message: `${fileOf(url)} could not be downloaded: ${message}`,
    tried: triedText(attempt),
    answered: [`status ${status}${typeof type === 'string' ? `, ${type}` : ''}`, detail.slice(0, 300)].join('\n'),
    next: [
      ...(fileOf(url) === 'SHA256SUMS' && isAbsent(status) ? missingSumsAdvice(url) : []),
      ...adviceForStatus(status),
    ],
  })
}

/** Describes a download that failed or was incomplete, for example due to DNS, the connection or a certificate. */
export function noAnswer(attempt: DownloadAttempt, cause: unknown): DeployError {
  const { url, proxy } = attempt
  const error = rootCause(cause)
  const answered = typeof error === 'string' ? error : [error.code, error.message].filter(Boolean).join(': ')
  const facts = { tried: triedText(attempt), answered, cause }
  // undici reports this status of a proxy only in the text of an error.
  if (proxy !== undefined && answered.includes('(407)'))
    return new DeployError({
      ...facts,
      code: 'proxy-login-needed',
      message: `${fileOf(url)} could not be downloaded: the proxy requires a login`,
      next: `Add or correct the login: ${proxy.variable}=${proxy.url.protocol}//user:password@${proxy.url.host}`,
    })
  return new DeployError({
    ...facts,
    code: isAboutCertificates(error) ? 'download-untrusted' : 'download-failed',
    message: `${fileOf(url)} could not be downloaded`,
    next: [
      ...localNetworkHints(typeof error === 'string' ? undefined : error.code),
      ...(isAboutCertificates(error)
        ? [
            'If a proxy intercepts TLS: add its CA to this machine’s trust store, or set NODE_EXTRA_CA_CERTS=/path/to/its-ca.pem.',
          ]
        : []),
      'Run the command again: nothing of this download was kept.',
      proxy === undefined
        ? 'Behind a proxy: set HTTPS_PROXY, and NO_PROXY for internal hosts.'
        : `Check the proxy in ${proxy.variable}. For a direct connection, add the host to no_proxy.`,
      offlineAdvice,
    ],
  })
}

/** Removes passwords and the signatures of redirects from a URL in a message. */
export function shownUrl(url: string): string {
  const shown = new URL(url)
  shown.username = ''
  shown.password = ''
  return shown.href.replace(/\?.*$/, '?…')
}

const offlineAdvice =
  "Without internet: binaries: { mirror: 'https://your-host/v{version}/{file}' }, or { file: './etcd-….tar.gz' } in the inventory."

function missingSumsAdvice(url: string): string[] {
  if (!url.startsWith(officialUrl.slice(0, officialUrl.indexOf('{'))))
    return [
      "If the mirror has no checksums: binaries: { mirror: '…', sha256: '…' } in the inventory, with the checksum of the release.",
    ]
  return [
    'Old releases, such as those of 3.3, were published without SHA256SUMS. Get the checksum of the tarball from a copy that you trust.',
    `Then set in the inventory: binaries: { mirror: '${officialUrl}', sha256: '…' }`,
  ]
}

function isAbsent(status: number): boolean {
  return status === 404 || status === 410
}

function statusHeadline(status: number): Headline {
  if (isAbsent(status)) return { code: 'download-not-found', message: 'there is no such file' }
  if (status === 407) return { code: 'proxy-login-needed', message: 'the proxy requires a login' }
  if (status === 401 || status === 403) return { message: 'the server refused access' }
  if (status >= 300 && status < 400) return { message: 'the redirect is invalid' }
  if (status >= 500) return { message: 'the server failed' }
  if (status === 200) return { code: 'download-not-archive', message: 'the answer is not a gzip archive' }
  return { message: `the server answered ${status}` }
}

function adviceForStatus(status: number): string[] {
  if (isAbsent(status))
    return ['Check `version` in the inventory, and that it is released for this architecture.', offlineAdvice]
  if (status === 407) return ['Add the login to HTTPS_PROXY: http://user:password@proxy:3128.']
  if (status === 200)
    return [
      'Open the URL in a browser on this machine: a proxy or login portal answered instead of the server.',
      offlineAdvice,
    ]
  if (status >= 500) return ['Try again later.', offlineAdvice]
  return [offlineAdvice]
}

interface ErrorWithCode {
  message: string
  code?: string
}

function rootCause(cause: unknown): ErrorWithCode | string {
  if (typeof cause === 'string') return cause
  let error = cause as Error & ErrorWithCode & { errors?: Error[] }
  while (error.cause instanceof Error) error = error.cause
  // If a name has several addresses, the error of each is in `errors`.
  return error.message === '' && error.errors?.[0] !== undefined ? error.errors[0] : error
}

function isAboutCertificates(error: ErrorWithCode | string): boolean {
  if (typeof error === 'string') return false
  return /^(CERT_|DEPTH_ZERO|SELF_SIGNED|UNABLE_TO_|ERR_TLS)/.test(error.code ?? '')
}

function triedText({ url, proxy }: DownloadAttempt): string {
  const through = proxy && ` through the proxy ${proxy.url.protocol}//${proxy.url.host} (${proxy.variable})`
  return `GET ${shownUrl(url)}${through ?? ''}`
}

function fileOf(url: string): string {
  return new URL(url).pathname.split('/').at(-1) ?? url
}
