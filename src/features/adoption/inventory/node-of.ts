import type { Raw } from '#editing/answers.ts'
import { placeIn } from '#etcd/reported-url.ts'
import { defaultOf } from '#etcd/settings/flag-defaults.ts'
import type { FoundEtcd } from '#found/etcd.ts'
import { addressProblem, canonicalAddress } from '#inventory/network/address.ts'
import { defaultListen } from '#inventory/network/endpoint.ts'
import { listeningAt, socketsIn } from '#inventory/network/listening.ts'
import { isLoopbackHost, listensOf } from '#inventory/network/urls.ts'
import type { SurveyedMember } from '../survey/survey.ts'

type Listening = Pick<FoundEtcd, 'settings' | 'root'>

/** The addresses, ports and listeners of a member: only values that differ from the defaults. */
export function nodeOf({
  entry,
  address: ssh,
  etcd,
}: Pick<SurveyedMember, 'entry' | 'address'> & { etcd: Listening | undefined }): Raw {
  const peer = placeIn(entry.peerUrls[0] ?? '') ?? { address: ssh, port: 2380 }
  // Some guides advertise 0.0.0.0.
  const usable = (host: string, otherwise: string): string =>
    addressProblem(host) === undefined ? canonicalAddress(host) : otherwise
  const address = usable(peer.address, ssh)
  const clients = entry.clientUrls.flatMap((url) => (url.startsWith('http') ? (placeIn(url) ?? []) : []))
  const reachable = isLoopbackHost(address) ? ssh : address
  const isLocal = (host: string): number => Number(isLoopbackHost(host))
  // Settings for clients use the first one.
  const advertise = [...new Set(clients.map((each) => usable(each.address, reachable)))].toSorted(
    (a, b) => isLocal(a) - isLocal(b),
  )
  const port = clientPort(clients, etcd)
  const own = { ...listeners(etcd, 'peer', address), ...(peer.port === 2380 ? {} : { port: peer.port }) }
  const client = {
    ...listeners(etcd, 'client', address),
    ...(port === 2379 ? {} : { port }),
    ...(advertise.length === 0 || advertise.join() === address ? {} : { advertise }),
  }
  return {
    address,
    ...(Object.keys(own).length > 0 && { peer: own }),
    ...(Object.keys(client).length > 0 && { client }),
    ...(ssh === address ? {} : { ssh: { host: ssh } }),
  }
}

/**
 * Returns the port on which the member serves clients. The advertised port may belong to a proxy, so the listen ports
 * decide. For a container, the advertised port is used, as its listen ports may not be the host's.
 */
function clientPort(advertised: readonly { port: number }[], etcd: Listening | undefined): number {
  const own = etcd?.root === '' ? socketsIn(urlsOf(etcd, 'client')).map(({ port }) => port) : []
  return advertised.find(({ port }) => own.length === 0 || own.includes(port))?.port ?? own[0] ?? 2379
}

function listeners(etcd: Listening | undefined, kind: 'client' | 'peer', address: string): Raw {
  const found = etcd && listeningAt(urlsOf(etcd, kind), kind)
  if (found === undefined) return {}
  const all = listensOf(found)
  return {
    ...(all.join() === defaultListen(address) ? {} : { listen: all.length === 1 ? found.listen : all }),
    ...(found.loopback !== undefined && { loopback: found.loopback }),
  }
}

function urlsOf({ settings }: Listening, kind: 'client' | 'peer'): string {
  return settings[`listen-${kind}-urls`] ?? defaultOf(`listen-${kind}-urls`, '3.3.0') ?? ''
}
