import { authorityFor } from '#pki/authorities.ts'
import type { KeyPair } from '#pki/ca.ts'
import { bundleOf } from '#pki/certificate.ts'
import { loadCaKey } from '#pki/files.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { openPki } from '#pki/open.ts'
import { lifetimeMs } from '#pki/reissue.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import type { Clients } from '../../instruments/recorder.ts'
import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import type { Site } from './site.ts'

/** Returns endpoints and a certificate of root, as a client uses them. */
export async function loadClients(site: Site): Promise<Clients> {
  const endpoints = hostsOf(site).map((name) => ({ name, url: `https://${labHost(name).address}:2379` }))
  const store = await openPki(site.pki, site.inventory.cluster)
  const admin = store?.leaf('admin', 'client')
  if (store === undefined || admin === undefined) throw new Error(`${site.pki} has no admin certificate`)
  const { certificate, key } = await twinOf(store, admin)
  return { endpoints, tls: { ca: bundleOf(store.clientTrust()), cert: certificate.pem, key: key.reveal() } }
}

/**
 * A client outlives the admin's certificate, which a rotation revokes. So it gets an equal one that `pki/` does not
 * know, unless the key of the CA is encrypted or elsewhere.
 */
async function twinOf(store: PkiStore, admin: StoredLeaf): Promise<KeyPair> {
  const ca = authorityFor(store.authorities, admin.ca, 'client')
  const { name, dnsNames, ipAddresses, notBefore } = admin.certificate
  const { cn, ...subject } = name
  const days = lifetimeMs(admin.certificate) / 86_400_000
  if (ca === undefined || ca.isSigner === true || ca.hasNoKey === true || admin.adopted === true) return admin
  try {
    const issuer = { certificate: ca.certificate, key: loadCaKey(store.folder, ca) }
    return await makeLeaf(issuer, {
      kind: 'client',
      key: 'ecdsa-p256',
      cn,
      subject,
      dnsNames,
      ipAddresses,
      notBefore,
      days,
    })
  } catch {
    return admin
  }
}

/** Returns clients that use other addresses for some members. With `undefined` they do not use the member. */
export async function loadClientsAt(
  site: Site,
  addresses: Partial<Record<string, string | undefined>>,
): Promise<Clients> {
  const clients = await loadClients(site)
  const endpoints = clients.endpoints
    .filter(({ name }) => !(name in addresses) || addresses[name] !== undefined)
    .map(({ name, url }) => {
      const { address } = labHost(name as NodeName)
      return { name, url: url.replace(address, addresses[name] ?? address) }
    })
  return { ...clients, endpoints }
}

function hostsOf(site: Site): NodeName[] {
  return Object.keys(site.inventory.nodes) as NodeName[]
}

/** Asks all members from `host`. Each member that is down delays the answer by `waitS`. */
export async function leadership(host: NodeName, { waitS = 5 } = {}): Promise<{ leader: string; term: number }> {
  const members = await asked<{ members: { ID: number; name: string }[] }>(host, 'member list')
  const statuses = await asked<{ Status: { header: { member_id: number }; leader: number; raftTerm: number } }[]>(
    host,
    // If a member is down, the command fails, but still prints the others.
    `endpoint status --cluster --command-timeout=${waitS}s`,
    { mayFail: true },
  )
  const status = statuses.find(({ Status }) => Status.leader === Status.header.member_id)?.Status
  const leader = members.members.find(({ ID }) => ID === status?.leader)?.name
  if (status === undefined || leader === undefined) throw new Error('the cluster has no leader')
  return { leader, term: status.raftTerm }
}

export async function makeLeader(host: NodeName): Promise<void> {
  await hostOutput(host, `etcdctl move-leader "$(etcdctl member list | grep ${host} | cut -d, -f1)"`)
}

export async function expectHealthy(host: NodeName): Promise<void> {
  await hostOutput(host, 'etcdctl endpoint health --cluster')
}

/** etcd prints 64-bit IDs as JSON numbers, which lose precision here. Equal IDs stay equal, which is enough to compare them. */
async function asked<T>(host: NodeName, question: string, { mayFail = false } = {}): Promise<T> {
  return JSON.parse(await hostOutput(host, `etcdctl ${question} -w json${mayFail ? ' || :' : ''}`)) as T
}
