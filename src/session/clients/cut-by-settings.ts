import { socketAddressText } from '#base/place-text.ts'
import { suggest } from '#base/suggest.ts'
import type { NodeName } from '#inventory/model.ts'
import { listenSockets, type ListenSocket } from '#inventory/network/listening.ts'
import { isWildcard } from '#inventory/network/urls.ts'
import type { ClientConnection } from '#observe/clients/parse.ts'
import type { Disruption } from './disruption.ts'

type Environment = Readonly<Record<string, string>>

/** The settings of a running member, and those with which it will restart. */
export interface SettingsRestart {
  member: NodeName
  running: Environment
  desired: Environment
}

/**
 * Describes how a restart with new settings can lock out clients, or returns undefined if it cannot. `lostNames` are
 * the names that the members' certificates will no longer have.
 */
export function disruptionBySettings(
  restarts: readonly SettingsRestart[],
  lostNames: readonly string[] = [],
): Disruption | undefined {
  const restrictions = [...new Set(restarts.flatMap(newRestrictions))]
  const closedUrls = [...new Set(restarts.flatMap(closedSockets).map(urlOf))]
  const parts = [
    ...(closedUrls.length > 0 ? [`close ${closedUrls.join(', ')}`] : []),
    ...(restrictions.length > 0 ? [`change ${restrictions.map(flagOf).join(', ')}`] : []),
    ...(lostNames.length > 0 ? [`drop ${lostNames.join(', ')} from their certificates`] : []),
  ]
  if (parts.length === 0) return undefined
  // A connection's `endpoint` has only an address and a port. Whether it uses TLS follows from the socket.
  const losesSocket = ({ member, endpoint }: ClientConnection): boolean =>
    restarts.some(
      (restart) =>
        restart.member === member &&
        socketsOf(restart.running).some(
          (socket) => serves(socket, { ...socket, ...endpoint }) && !staysOpen(restart, { ...socket, ...endpoint }),
        ),
    )
  return {
    what: `the members will ${parts.join(' and ')}`,
    fix: [`give the clients settings and files that fit: ${suggest`endpoints`}`],
    change: 'endpoints',
    // If only sockets close, only their clients are at risk, and `affects` selects these connections. Any other change may
    // affect every client.
    ...(restrictions.length + lostNames.length === 0 && { affects: losesSocket }),
  }
}

/** Setting or changing one of these can exclude a client. Removing it cannot. */
const restrictingSettings = [
  'ETCD_TRUSTED_CA_FILE',
  'ETCD_CA_FILE',
  'ETCD_CLIENT_CERT_AUTH',
  'ETCD_CLIENT_CERT_ALLOWED_HOSTNAME',
  'ETCD_CIPHER_SUITES',
  'ETCD_TLS_MIN_VERSION',
  'ETCD_TLS_MAX_VERSION',
  'ETCD_HOST_WHITELIST',
]

/** Returns the variables whose new values can exclude a client. */
function newRestrictions({ running, desired }: SettingsRestart): string[] {
  // For a file, only setting it counts: another path does not show that its content differs.
  const isNewlyRestricted = (name: string): boolean =>
    desired[name] !== undefined &&
    (name.endsWith('_FILE') ? running[name] === undefined : desired[name] !== running[name])
  // These variables enable an API, and their defaults differ by setting and release. So any change may turn the API
  // off, unless the new value is `true` or the old one was `false`.
  const turnedOff = ['ETCD_ENABLE_GRPC_GATEWAY', 'ETCD_ENABLE_V2'].filter(
    (name) => desired[name] !== running[name] && desired[name] !== 'true' && running[name] !== 'false',
  )
  const advertised = ({ ETCD_ADVERTISE_CLIENT_URLS: urls = '' }: Environment): string[] => urls.split(',')
  const isWithdrawn = advertised(running).some((url) => !advertised(desired).includes(url))
  return [
    ...restrictingSettings.filter(isNewlyRestricted),
    ...(isWithdrawn ? ['ETCD_ADVERTISE_CLIENT_URLS'] : []),
    ...turnedOff,
  ]
}

function closedSockets(restart: SettingsRestart): ListenSocket[] {
  return socketsOf(restart.running).filter((socket) => !staysOpen(restart, socket))
}

function staysOpen({ desired }: SettingsRestart, socket: ListenSocket): boolean {
  return socketsOf(desired).some((each) => serves(each, socket))
}

function serves(listener: ListenSocket, { address, port, hasTls }: ListenSocket): boolean {
  return (
    listener.port === port &&
    listener.hasTls === hasTls &&
    (listener.address === address || isWildcard(listener.address))
  )
}

function socketsOf(environment: Environment): ListenSocket[] {
  return listenSockets(environment['ETCD_LISTEN_CLIENT_URLS'] ?? '')
}

function urlOf(socket: ListenSocket): string {
  return `${socket.hasTls ? 'https' : 'http'}://${socketAddressText(socket)}`
}

function flagOf(variable: string): string {
  return variable.replace('ETCD_', '').replaceAll('_', '-').toLowerCase()
}
