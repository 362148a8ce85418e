import { durationMs } from '#base/duration.ts'
import { placeText } from '#base/place-text.ts'
import { placeIn } from '#etcd/reported-url.ts'
import { defaultOf, flagIn } from '#etcd/settings/flag-defaults.ts'
import { withoutProtections } from '#etcd/settings/protections.ts'
import { demandsCertificate, type Port } from '#found/admission.ts'
import { clientCommonNames } from '#found/config-file.ts'
import type { FoundSettings } from '#found/settings.ts'
import { socketsIn } from '#inventory/network/listening.ts'
import type { Certificate } from '#pki/certificate.ts'
import { isNetworkFilter } from '../inventory/service-of.ts'

/** A member as it runs now, or as it will run after the conversion. */
export interface Running {
  version: string
  /** By the names of etcd's flags. The URLs that it advertises are those of etcd's member list. */
  settings: FoundSettings
  /** `USER:GROUP` */
  account: string
  /** Lines of its unit that limit it. */
  limits: readonly string[]
  /** The names of its variables that set a proxy. */
  proxies: readonly string[]
  trusted: Record<Port, readonly Authority[]>
  /** Serial numbers. */
  revoked: Record<Port, readonly string[]>
  /** The certificates that each port presents. */
  presents: Record<Port, string>
}

export type Authority = Pick<Certificate, 'subject' | 'name' | 'fingerprint'>

export interface Effect {
  text: string
  /** Equal for equal effects. */
  key: string
  /**
   * Names the clients that notice a change: those that use a socket, or those that the member admits or rejects. The
   * key is absent if the effect does not concern access.
   */
  access?: 'sockets' | 'clients' | 'other'
}

/**
 * Returns the effects of a member's settings, by subject. A flag that no other subject covers is a subject of its own,
 * even if the flag is unknown.
 */
export function effectsOf(member: Running): ReadonlyMap<string, Effect> {
  const { version, account, limits } = member
  // A protection that is not set equals one that is turned off.
  const settings = withoutProtections(member.settings, version)
  const names = Object.keys(settings).filter((name) => !isCovered(name, version) && !isIdle(name, member))
  const firewall = limits.filter(isNetworkFilter)
  return new Map<string, Effect>([
    ['release', effect(version)],
    ['name', effect(valueOf(member, 'name'))],
    ['account', effect(account)],
    ['data directory', effect(valueOf(member, 'data-dir'))],
    ['directory of the log (WAL)', effect(valueOf(member, 'wal-dir'))],
    ['limits of the unit', effect(listed(limits.filter((line) => !firewall.includes(line))))],
    ['proxy', effect(listed(member.proxies))],
    ['addresses that the unit admits', effect(listed(firewall), 'other')],
    ...(['client', 'peer', 'metrics'] as const).map((kind): [string, Effect] => [
      `${kind} sockets`,
      effect(sockets(valueOf(member, `listen-${kind}-urls`)), 'sockets'),
    ]),
    ['advertised client URLs', effect(advertised(valueOf(member, 'advertise-client-urls')), 'other')],
    ...admission(member, 'client'),
    ...admission(member, 'peer'),
    ...names.map((name): [string, Effect] => [name, flagEffect(name, settings[name], version)]),
  ])
}

/** The effect of a flag with this value, or without one. */
export function flagEffect(name: string, set: string | undefined, version: string): Effect {
  const flag = flagIn(name, version)
  // The value of an unknown flag may be a secret, and the flag may decide who connects.
  if (flag === undefined) return effect(set === undefined ? 'not set' : 'set (unknown to etcd-deploy)', 'other')
  const text = set ?? defaultOf(name, version) ?? 'not set'
  const isList = flag.type === 'list' || flag.type === 'gates'
  const key = flag.type === 'duration' ? String(durationMs(text) ?? text) : isList ? listed(text.split(',')) : text
  const access = name === 'listen-client-http-urls' ? 'sockets' : accessFlags.test(name) ? 'clients' : undefined
  return { text, key, ...(access && { access }) }
}

const accessFlags =
  /^(cors|host-whitelist|cipher-suites|tls-m(in|ax)-version|auth-token|enable-(v2|pprof|grpc-gateway)|experimental-enable-v2v3|(peer-)?(auto-tls|client-(cert|key)-file)|.*peer-skip-client-san-verification)$/

/** Whether another subject has the effect of this flag, or the flag does nothing once the member has data. */
function isCovered(name: string, version: string): boolean {
  const flag = flagIn(name, version)
  if (flag === undefined) return name === clientCommonNames
  return bySubject.test(name) || onlyAtBootstrap.test(name) || flag.refused?.startsWith('etcd ignores') === true
}

const bySubject =
  /^(name|data-dir|wal-dir|listen-(client|peer|metrics)-urls|advertise-client-urls|(peer-)?(cert-file|key-file|(trusted-)?ca-file|client-cert-auth)|(client|peer)-(crl-file|cert-allowed-.*))$/
const onlyAtBootstrap = /^(initial-(cluster.*|advertise-peer-urls)|discovery.*|proxy.*|self-signed-cert-validity)$/

/** etcd creates a certificate only if a port needs one and has none, and by default connects with that of the port. */
function isIdle(name: string, member: Running): boolean {
  const { settings } = member
  const [, peer = '', flag] = /^(peer-)?(auto-tls|client-(?:cert|key)-file)$/.exec(name) ?? []
  if (flag === undefined) return false
  if (flag !== 'auto-tls') return settings[name] === settings[name.replace('client-', '')]
  return settings[`${peer}cert-file`] !== undefined || !usesTls(member, peer === '' ? 'client' : 'peer')
}

function usesTls(member: Running, port: Port): boolean {
  const urls = [`listen-${port}-urls`, ...(port === 'client' ? ['listen-client-http-urls', 'listen-metrics-urls'] : [])]
  return urls.some((flag) => /(https|unixs):/.test(valueOf(member, flag)))
}

/** Settings for TLS do nothing on a port without TLS. */
function admission(member: Running, port: Port): [string, Effect][] {
  const { settings, version, trusted, revoked, presents } = member
  const hasTls = usesTls(member, port)
  const demands = hasTls && demandsCertificate(settings, version, port)
  const cas = trusted[port]
  const issuers = cas.length === 0 ? 'any CA that the host trusts' : [...new Set(cas.map(nameOf))].join(', ')
  const needs = demands ? `a certificate of ${issuers}` : 'no certificate'
  const fingerprints = demands ? listed(cas.map(({ fingerprint }) => fingerprint || 'new')) : ''
  const names = (['cn', 'hostname'] as const).flatMap((kind) =>
    (settings[`${port}-cert-allowed-${kind}`]?.split(',') ?? []).map((name) => (kind === 'cn' ? `CN=${name}` : name)),
  )
  const serials = demands ? revoked[port] : []
  const isLogin = demands && settings['client-cert-auth'] === 'true'
  return [
    [`${port}s need`, { text: needs, key: demands ? `of ${fingerprints}` : '', access: 'clients' }],
    [`allowed names of ${port}s`, effect(hasTls && names.length > 0 ? listed(names) : 'all', 'clients')],
    [`revoked ${port}s`, { text: shortened(serials), key: listed(serials), access: 'clients' }],
    [`certificate for ${port}s`, effect(hasTls ? presents[port] : 'none', 'other')],
    ...(port === 'client'
      ? [['common name is a login', effect(isLogin ? 'yes' : 'no', 'clients')] as [string, Effect]]
      : []),
  ]
}

function nameOf({ name, subject, fingerprint }: Authority): string {
  // A CA that does not exist yet has only a description.
  return fingerprint === '' ? subject : `"${name.cn ?? subject}"`
}

function effect(text: string, access?: Effect['access']): Effect {
  return { text: text === '' ? 'none' : text, key: text, ...(access && { access }) }
}

function valueOf({ settings, version }: Running, flag: string): string {
  return settings[flag] ?? defaultOf(flag, version) ?? ''
}

/** Sockets in the file system keep their URL. */
function sockets(urls: string): string {
  return listed(
    urls.split(',').map((url) => {
      const [socket] = socketsIn(url)
      return socket === undefined ? url : `${socket.hasTls ? 'https' : 'http'}://${placeText(socket)}`
    }),
  )
}

export function advertised(urls: string): string {
  return listed(
    urls.split(',').map((url) => {
      const place = placeIn(url)
      return place === undefined ? url : `${url.split(':')[0]}://${placeText(place)}`
    }),
  )
}

function listed(items: readonly string[]): string {
  return [...new Set(items)].toSorted().join(', ')
}

function shortened(serials: readonly string[]): string {
  return serials.length > 2 ? `${serials.length} certificates` : listed(serials) || 'none'
}
