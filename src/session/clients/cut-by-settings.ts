import { placeText } from '#base/place-text.ts'
import { suggest } from '#base/suggest.ts'
import type { NodeName } from '#inventory/model.ts'
import { socketsIn, type Socket } from '#inventory/network/listening.ts'
import { isWildcard } from '#inventory/network/urls.ts'
import type { ClientConnection } from '#observe/clients/parse.ts'
import type { Cut } from './cut.ts'

type Environment = Readonly<Record<string, string>>

/** The settings of a running member, and those with which it will restart. */
export interface Restart {
  member: NodeName
  running: Environment
  desired: Environment
}

/**
 * Returns undefined if the new settings serve every client that the running members serve. `lostNames` are those that
 * the members' certificates will no longer have.
 */
export function cutBySettings(restarts: readonly Restart[], lostNames: readonly string[] = []): Cut | undefined {
  const demands = [...new Set(restarts.flatMap(newDemands))]
  const closed = [...new Set(restarts.flatMap(closedSockets).map(urlOf))]
  const parts = [
    ...(closed.length > 0 ? [`close ${closed.join(', ')}`] : []),
    ...(demands.length > 0 ? [`change ${demands.map(flagOf).join(', ')}`] : []),
    ...(lostNames.length > 0 ? [`drop ${lostNames.join(', ')} from their certificates`] : []),
  ]
  if (parts.length === 0) return undefined
  const isClosed = ({ member, endpoint }: ClientConnection): boolean =>
    restarts.some(
      (restart) =>
        restart.member === member &&
        socketsOf(restart.running).some(
          (socket) => serves(socket, { ...socket, ...endpoint }) && !isKept(restart, { ...socket, ...endpoint }),
        ),
    )
  return {
    what: `the members will ${parts.join(' and ')}`,
    fix: [`give the clients settings and files that fit: ${suggest`endpoints`}`],
    change: 'endpoints',
    ...(demands.length + lostNames.length === 0 && { hits: isClosed }),
  }
}

/** Setting or changing one of these can exclude a client. Removing it cannot. */
const demanding = [
  'ETCD_TRUSTED_CA_FILE',
  'ETCD_CA_FILE',
  'ETCD_CLIENT_CERT_AUTH',
  'ETCD_CLIENT_CERT_ALLOWED_HOSTNAME',
  'ETCD_CIPHER_SUITES',
  'ETCD_TLS_MIN_VERSION',
  'ETCD_TLS_MAX_VERSION',
  'ETCD_HOST_WHITELIST',
]

function newDemands({ running, desired }: Restart): string[] {
  const isNew = (name: string): boolean =>
    desired[name] !== undefined &&
    (name.endsWith('_FILE') ? running[name] === undefined : desired[name] !== running[name])
  const turnedOff = ['ETCD_ENABLE_GRPC_GATEWAY', 'ETCD_ENABLE_V2'].filter(
    (name) => desired[name] !== running[name] && desired[name] !== 'true' && running[name] !== 'false',
  )
  const advertised = ({ ETCD_ADVERTISE_CLIENT_URLS: urls = '' }: Environment): string[] => urls.split(',')
  const isWithdrawn = advertised(running).some((url) => !advertised(desired).includes(url))
  return [...demanding.filter(isNew), ...(isWithdrawn ? ['ETCD_ADVERTISE_CLIENT_URLS'] : []), ...turnedOff]
}

function closedSockets(restart: Restart): Socket[] {
  return socketsOf(restart.running).filter((socket) => !isKept(restart, socket))
}

function isKept({ desired }: Restart, socket: Socket): boolean {
  return socketsOf(desired).some((each) => serves(each, socket))
}

function serves(listener: Socket, { address, port, hasTls }: Socket): boolean {
  return (
    listener.port === port &&
    listener.hasTls === hasTls &&
    (listener.address === address || isWildcard(listener.address))
  )
}

function socketsOf(environment: Environment): Socket[] {
  return socketsIn(environment['ETCD_LISTEN_CLIENT_URLS'] ?? '')
}

function urlOf(socket: Socket): string {
  return `${socket.hasTls ? 'https' : 'http'}://${placeText(socket)}`
}

function flagOf(variable: string): string {
  return variable.replace('ETCD_', '').replaceAll('_', '-').toLowerCase()
}
