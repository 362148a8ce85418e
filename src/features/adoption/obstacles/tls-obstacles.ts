import { manual } from '#base/manual.ts'
import { issuerOf, trustedAt } from '#found/admission.ts'
import { certificateAt, fileOf, type UnmanagedEtcd } from '#found/etcd.ts'
import type { Obstacle } from './obstacles.ts'

type Fix = Omit<Obstacle, 'member'>

/** etcd-deploy supports members without TLS, or with one CA for clients and the same or another CA for peers. */
export function tlsObstacles(etcd: UnmanagedEtcd, isOnlyMember: boolean): Fix[] {
  const { settings } = etcd
  const hasClientTls = (settings['listen-client-urls'] ?? 'http:').includes('https:')
  const hasPeerTls = (settings['listen-peer-urls'] ?? 'http:').includes('https:')
  // etcd ignores these flags if it has certificates, and they have no effect on a listener without TLS.
  const isAuto = (kind: '' | 'peer-'): boolean =>
    settings[`${kind}auto-tls`] === 'true' && settings[`${kind}cert-file`] === undefined
  const automatic = [
    ...(hasClientTls && isAuto('') ? [autoTls] : []),
    ...(hasPeerTls && isAuto('peer-') ? [peerAutoTls] : []),
  ]
  if (automatic.length > 0) return automatic
  if (hasPeerTls && !hasClientTls) return [peersOnly]
  // The only member of a cluster is no obstacle: the conversion turns on TLS for its peer port.
  if (hasClientTls && !hasPeerTls && !isOnlyMember) return [clientsOnly]
  if (!hasClientTls) return []
  const [server, peer] = ['cert-file', hasPeerTls ? 'peer-cert-file' : 'cert-file'].map(
    (flag) => certificateAt(etcd, fileOf(etcd, flag))?.chain[0],
  )
  if (server === undefined || peer === undefined) return [unreadable]
  const [serverCa, peerCa] = [server, peer].map((leaf) => issuerOf(etcd, leaf)?.fingerprint)
  if (serverCa === peerCa) return []
  if (peerCa === undefined) return [unknownPeerCa]
  const clientCas = new Set(trustedAt(etcd, 'client').map(({ fingerprint }) => fingerprint))
  return clientCas.has(peerCa) && !clientCas.has(serverCa ?? '') ? [serverCaApart] : []
}

function fixByRollingRestarts(message: string, rounds: readonly string[]): Fix {
  const steps = rounds.map((round, index) => (rounds.length === 1 ? round : `(${index + 1}) ${round}`)).join('; ')
  return {
    message,
    next: `restart one member after the other${rounds.length === 1 ? '' : ', for each step'}: ${steps}. See ${manual('docs/adopt.md#change-tls-before-the-conversion')}`,
  }
}

const autoTls = fixByRollingRestarts('it creates its certificate for clients itself (auto-tls)', [
  'replace auto-tls by cert-file and key-file, with a certificate of one CA for all members',
])

const peerAutoTls = fixByRollingRestarts('it creates its certificate for peers itself (peer-auto-tls)', [
  'run etcdctl member update ID --peer-urls=http://ADDRESS:PORT, and set http in its listen-peer-urls and initial-advertise-peer-urls',
  'remove peer-auto-tls; then delete the inventory and run adopt again, which names the next steps if clients use TLS',
])

const clientsOnly = fixByRollingRestarts('it uses TLS only for its clients', [
  "set peer-cert-file, peer-key-file and peer-trusted-ca-file, with a certificate of the clients' CA",
  'run etcdctl member update ID --peer-urls=https://ADDRESS:PORT, and set https in its listen-peer-urls and initial-advertise-peer-urls',
])

const peersOnly = fixByRollingRestarts('it uses TLS only for its peers', [
  "set cert-file and key-file, with a certificate of the peers' CA, and add https URLs with the same port to listen-client-urls",
  'once all clients use https, remove the http URLs, and set https in advertise-client-urls',
])

const serverCaApart = fixByRollingRestarts(
  'its server certificate is of another CA than those of its clients and peers',
  ["set cert-file and key-file to a certificate of the clients' CA, once all clients trust that CA"],
)

const unknownPeerCa: Fix = {
  message: 'the CA of its peer certificate was not found on its host',
  next: 'put the certificate of that CA, in a file of its own, beside peer-cert-file on each host',
}

const unreadable: Fix = {
  message: 'its certificates cannot be read',
  next: 'check the paths in its settings (cert-file, peer-cert-file)',
}
