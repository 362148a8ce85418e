import { bundleOf } from '#pki/certificate.ts'
import { openPki } from '#pki/open.ts'
import type { Clients } from '../../instruments/recorder.ts'
import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import type { Site } from './site.ts'

/** Returns endpoints and the admin certificate, as a client uses them. */
export async function clientsOf(site: Site): Promise<Clients> {
  const endpoints = hostsOf(site).map((name) => ({ name, url: `https://${labHost(name).address}:2379` }))
  const store = await openPki(site.pki, site.inventory.cluster)
  const admin = store?.leaf('admin', 'client')
  if (store === undefined || admin === undefined) throw new Error(`${site.pki} has no admin certificate`)
  return {
    endpoints,
    tls: { ca: bundleOf(store.clientTrust()), cert: admin.certificate.pem, key: admin.key.reveal() },
  }
}

/** Returns clients that use other addresses for some members. With `undefined` they do not use the member. */
export async function clientsAt(site: Site, places: Partial<Record<string, string | undefined>>): Promise<Clients> {
  const clients = await clientsOf(site)
  const endpoints = clients.endpoints
    .filter(({ name }) => !(name in places) || places[name] !== undefined)
    .map(({ name, url }) => {
      const { address } = labHost(name as NodeName)
      return { name, url: url.replace(address, places[name] ?? address) }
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

export async function expectHealthy(host: NodeName): Promise<void> {
  await hostOutput(host, 'etcdctl endpoint health --cluster')
}

/** etcd prints 64-bit IDs as JSON numbers, which lose precision here. Equal IDs stay equal, which is enough to compare them. */
async function asked<T>(host: NodeName, question: string, { mayFail = false } = {}): Promise<T> {
  return JSON.parse(await hostOutput(host, `etcdctl ${question} -w json${mayFail ? ' || :' : ''}`)) as T
}
