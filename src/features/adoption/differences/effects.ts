import { durationMs } from '#base/duration.ts'
import { socketAddressText } from '#base/place-text.ts'
import { defaultOf, flagIn } from '#etcd/releases/flag-defaults.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import { withoutProtections } from '#etcd/settings/protections.ts'
import { demandsCertificate, type Port } from '#found/admission.ts'
import { clientCommonNames } from '#found/config-file.ts'
import type { UnmanagedSettings } from '#found/settings.ts'
import { listenSockets } from '#inventory/network/listening.ts'
import type { Certificate } from '#pki/certificate.ts'
import { isNetworkFilter } from '../inventory/service-of.ts'

/**
 * `adopt` takes over members that another tool has set up, and shows beforehand what will change. This describes a
 * member for that comparison: as it runs now, or as it will run afterwards.
 */
export interface EffectiveMember {
  version: string
  /** Its settings, by the names of etcd's flags. The advertised URLs are taken from etcd's member list. */
  settings: UnmanagedSettings
  /** `USER:GROUP` */
  account: string
  /** The lines of its systemd unit that limit it, such as filters of network addresses. */
  limits: readonly string[]
  /** The names of its variables that set a proxy. */
  proxies: readonly string[]
  /** The CAs that the client port and the peer port trust. */
  trusted: Record<Port, readonly CaIdentity[]>
  /** The serial numbers of the certificates that each port rejects as revoked. */
  revoked: Record<Port, readonly string[]>
  /** The certificates that each port presents. */
  presents: Record<Port, string>
}

export type CaIdentity = Pick<Certificate, 'subject' | 'name' | 'fingerprint'>

/**
 * What a member's settings amount to in one respect, such as its sockets or the certificates that it admits. Comparing
 * effects instead of flags ignores settings that are only written differently.
 */
export interface Effect {
  text: string
  /** The value to compare: it is equal for equal effects, whereas `text` is for display. */
  key: string
  /**
   * Set if a change can affect who connects. `sockets`: where the member listens. `clients`: whom it admits or rejects.
   * `other`: anything else, such as its advertised URLs or its own certificate.
   */
  access?: 'sockets' | 'clients' | 'other'
}

/**
 * Returns the effects of a member's settings, by subject. A flag that no other subject covers is a subject of its own,
 * even if the flag is unknown.
 */
export function effectsOf(member: EffectiveMember): ReadonlyMap<string, Effect> {
  const { version, account, limits } = member
  // Protections are safety flags that etcd-deploy turns on by default. Write out the unset ones as off, so that unset
  // and off compare as equal.
  const settings = withoutProtections(member.settings, version)
  const names = Object.keys(settings).filter((name) => !isCovered(name, version) && !hasNoEffect(name, member))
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
    ['advertised client URLs', effect(normalizedAdvertisedUrls(valueOf(member, 'advertise-client-urls')), 'other')],
    ...accessEffects(member, 'client'),
    ...accessEffects(member, 'peer'),
    ...names.map((name): [string, Effect] => [name, flagEffect(name, settings[name], version)]),
  ])
}

/** The effect of a flag with this value, or without one. */
export function flagEffect(name: string, value: string | undefined, version: string): Effect {
  const flag = flagIn(name, version)
  // The value of an unknown flag may be a secret, and the flag may decide who connects.
  if (flag === undefined) return effect(value === undefined ? 'not set' : 'set (unknown to etcd-deploy)', 'other')
  const text = value ?? defaultOf(name, version) ?? 'not set'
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
  return (
    coveredByOtherSubject.test(name) || onlyAtBootstrap.test(name) || flag.refused?.startsWith('etcd ignores') === true
  )
}

const coveredByOtherSubject =
  /^(name|data-dir|wal-dir|listen-(client|peer|metrics)-urls|advertise-client-urls|(peer-)?(cert-file|key-file|(trusted-)?ca-file|client-cert-auth)|(client|peer)-(crl-file|cert-allowed-.*))$/
const onlyAtBootstrap = /^(initial-(cluster.*|advertise-peer-urls)|discovery.*|proxy.*|self-signed-cert-validity)$/

/**
 * Whether a TLS flag has no effect. `auto-tls` matters only if a port uses TLS and has no certificate. A client
 * certificate matters only if it differs from the port's certificate, which is the default.
 */
function hasNoEffect(name: string, member: EffectiveMember): boolean {
  const { settings } = member
  const [, peer = '', flag] = /^(peer-)?(auto-tls|client-(?:cert|key)-file)$/.exec(name) ?? []
  if (flag === undefined) return false
  if (flag !== 'auto-tls') return settings[name] === settings[name.replace('client-', '')]
  return settings[`${peer}cert-file`] !== undefined || !usesTls(member, peer === '' ? 'client' : 'peer')
}

function usesTls(member: EffectiveMember, port: Port): boolean {
  const urls = [`listen-${port}-urls`, ...(port === 'client' ? ['listen-client-http-urls', 'listen-metrics-urls'] : [])]
  return urls.some((flag) => /(https|unixs):/.test(valueOf(member, flag)))
}

/** The effects of one port's TLS settings: whom it admits, and what it presents. Without TLS, they do nothing. */
function accessEffects(member: EffectiveMember, port: Port): [string, Effect][] {
  const { settings, version, trusted, revoked, presents } = member
  const hasTls = usesTls(member, port)
  const needsCertificate = hasTls && demandsCertificate(settings, version, port)
  const cas = trusted[port]
  const issuers = cas.length === 0 ? 'any CA that the host trusts' : [...new Set(cas.map(nameOf))].join(', ')
  const needs = needsCertificate ? `a certificate of ${issuers}` : 'no certificate'
  const fingerprints = needsCertificate ? listed(cas.map(({ fingerprint }) => fingerprint || 'new')) : ''
  const names = (['cn', 'hostname'] as const).flatMap((kind) =>
    (settings[`${port}-cert-allowed-${kind}`]?.split(',') ?? []).map((name) => (kind === 'cn' ? `CN=${name}` : name)),
  )
  const serials = needsCertificate ? revoked[port] : []
  const isCommonNameLogin = needsCertificate && settings['client-cert-auth'] === 'true'
  return [
    [`${port}s need`, { text: needs, key: needsCertificate ? `of ${fingerprints}` : '', access: 'clients' }],
    [`allowed names of ${port}s`, effect(hasTls && names.length > 0 ? listed(names) : 'all', 'clients')],
    [`revoked ${port}s`, { text: shortened(serials), key: listed(serials), access: 'clients' }],
    [`certificate for ${port}s`, effect(hasTls ? presents[port] : 'none', 'other')],
    ...(port === 'client'
      ? [['common name is a login', effect(isCommonNameLogin ? 'yes' : 'no', 'clients')] as [string, Effect]]
      : []),
  ]
}

function nameOf({ name, subject, fingerprint }: CaIdentity): string {
  // A CA that does not exist yet has only a description.
  return fingerprint === '' ? subject : `"${name.cn ?? subject}"`
}

function effect(text: string, access?: Effect['access']): Effect {
  return { text: text === '' ? 'none' : text, key: text, ...(access && { access }) }
}

function valueOf({ settings, version }: EffectiveMember, flag: string): string {
  return settings[flag] ?? defaultOf(flag, version) ?? ''
}

/** Normalises a list of listen URLs. Those of Unix sockets stay as they are. */
function sockets(urls: string): string {
  return listed(
    urls.split(',').map((url) => {
      const [socket] = listenSockets(url)
      return socket === undefined ? url : `${socket.hasTls ? 'https' : 'http'}://${socketAddressText(socket)}`
    }),
  )
}

export function normalizedAdvertisedUrls(urls: string): string {
  return listed(
    urls.split(',').map((url) => {
      const endpoint = socketAddressIn(url)
      return endpoint === undefined ? url : `${url.split(':')[0]}://${socketAddressText(endpoint)}`
    }),
  )
}

function listed(items: readonly string[]): string {
  return [...new Set(items)].toSorted().join(', ')
}

function shortened(serials: readonly string[]): string {
  return serials.length > 2 ? `${serials.length} certificates` : listed(serials) || 'none'
}
