import { DeployError, usageError } from '#base/errors.ts'
import {
  parseEndpointStatus,
  parseMemberList,
  type EndpointStatus,
  type MemberEntry,
  type MemberList,
} from '#etcd/etcdctl-output.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import { readAuth, type CurrentAuth } from '#features/auth/api.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import { canonicalAddress } from '#inventory/network/address.ts'
import { isLoopbackHost, isWildcard } from '#inventory/network/urls.ts'
import { loginIn, type ObservedLogin } from '#observe/parse/login.ts'
import { unmanagedAccessArgs } from './ask-found.ts'
import { checkKind } from './kinds.ts'
import { initialMembers, isSameEtcdCluster, presumedMembers } from './presumed-members.ts'
import { reachHosts, type QueryableEtcd, type ContactedHost, type ReachContext } from './reach-hosts.ts'

/** A running cluster that etcd-deploy has not set up, as its hosts and its own member list show it. */
export interface ClusterSurvey {
  clusterId: string
  members: readonly SurveyedMember[]
  /** True if no member has reported the member list, so that `members` is derived from their settings. */
  isPresumed?: boolean
  isAuthOn: boolean
  /** The password of root is known. */
  hasPassword?: boolean
  /** The users and roles, if authentication is on and they could be read. */
  users?: CurrentAuth | undefined
  /** The first few keys in etcd's old v2 store, if it has any. */
  v2Keys: readonly string[]
  /** The etcd processes on these hosts that are no members of this cluster. */
  besides: readonly UnmanagedEtcd[]
}

export interface SurveyedMember {
  entry: MemberEntry
  /** The address that SSH uses. */
  address: string
  /** Undefined if the host was not reached, or if the member does not run there. */
  etcd: UnmanagedEtcd | undefined
  status: EndpointStatus | undefined
  error: Error | undefined
  /** Its host was read, and the member does not run there. */
  isAbsent?: boolean
  /** Why a read through the member failed. */
  trouble?: string | undefined
  /** It answers only users of etcd's authentication. */
  wantsUser?: boolean
  login?: ObservedLogin | undefined
}

/** The release that a member runs. */
export function versionOf({ status, etcd }: Pick<SurveyedMember, 'status' | 'etcd'>): string | undefined {
  return status?.version ?? (etcd?.version === '' ? undefined : etcd?.version)
}

export interface ClusterSurveyContext extends ReachContext {
  /** SSH addresses by the names of members. */
  places: ReadonlyMap<string, string>
  /** The client port that selects one of several clusters on the same hosts. */
  port: number | undefined
}

/**
 * Surveys the cluster that has a member at one of the user's `addresses`, and finds the others in etcd's member list.
 * `hosts` must hold the hosts at `addresses`; those of the other members are added to it.
 */
export async function surveyCluster(
  hosts: Map<string, ContactedHost>,
  addresses: readonly string[],
  about: ClusterSurveyContext,
): Promise<ClusterSurvey> {
  const seeds = seedsOn(hosts, about.port)
  const addressesWithEtcd = addresses.filter((address) => hosts.get(address)?.etcds.length !== 0)
  const { list, isPresumed } = await listMembers(hosts, seeds, about)
  // etcd lists members by ID. Sort them by name instead, and by peer URL if two have the same name.
  const sortKey = ({ name, peerUrls }: MemberEntry): string => `${name} ${peerUrls.join(' ')}`
  const entries = list.members.toSorted((one, other) =>
    sortKey(one).localeCompare(sortKey(other), 'en', { numeric: true }),
  )
  const addressesById = await readAddressesById(hosts, addressesWithEtcd)
  const sshAddresses = entries.map((entry) =>
    memberSshAddress(entry, addressesWithEtcd, new Map([...addressesById, ...about.places])),
  )
  await reachHosts(sshAddresses, about, hosts)
  const members = await Promise.all(
    entries.map((entry, index) => surveyMember(entry, sshAddresses[index] ?? '', hosts)),
  )
  const memberEtcds = new Set(members.flatMap(({ etcd }) => etcd ?? []))
  const allEtcds = [...hosts.values()].flatMap(({ etcds }) => etcds)
  // `answers()` queries a process with etcdctl, and returns the results by topic, such as `status` or `auth`.
  const answers = await Promise.all(
    allEtcds.filter(({ etcd }) => memberEtcds.has(etcd)).map(({ answers }) => answers()),
  )
  return {
    clusterId: list.clusterId,
    members,
    isPresumed,
    isAuthOn: answers.some((each) => each.has('auth')),
    hasPassword: about.auth !== undefined,
    users: await fetchUsers(members, hosts, about),
    v2Keys: (answers[0]?.get('v2') ?? '').split(' ').filter((key) => key !== ''),
    besides: allEtcds.flatMap(({ etcd }) =>
      [...memberEtcds].some((each) => isSameProcess(each, etcd)) || etcd.isEmbedded === true ? [] : [etcd],
    ),
  }
}

/**
 * Maps member IDs to the addresses at which the user has named their hosts. These are preferred for SSH, which may not
 * reach the address in a peer URL.
 */
async function readAddressesById(
  hosts: ReadonlyMap<string, ContactedHost>,
  addresses: readonly string[],
): Promise<Map<string, string>> {
  const addressesById = new Map<string, string>()
  for (const address of addresses)
    for (const { etcd, answers } of hosts.get(address)?.etcds ?? []) {
      if (etcd.isEmbedded === true) continue
      const id = etcd.ids?.memberId ?? parseEndpointStatus((await answers()).get('status') ?? '')?.memberId
      if (id !== undefined && !addressesById.has(id)) addressesById.set(id, address)
    }
  return addressesById
}

/** One host may have been reached at two addresses. */
function isSameProcess(one: UnmanagedEtcd, other: UnmanagedEtcd): boolean {
  return one.pid === other.pid && one.dataDir === other.dataDir && one.ids?.memberId === other.ids?.memberId
}

/** Reads etcd's users and roles through the first member that has accepted our login. */
async function fetchUsers(
  members: readonly SurveyedMember[],
  hosts: ReadonlyMap<string, ContactedHost>,
  { signal, emit }: ClusterSurveyContext,
): Promise<CurrentAuth | undefined> {
  const { etcd, address = '' } = members.find(({ wantsUser, trouble }) => wantsUser === true && !trouble) ?? {}
  const connection = hosts.get(address)?.connection
  if (etcd === undefined || connection?.kind !== 'connected') return undefined
  return readAuth(connection.host, unmanagedAccessArgs(etcd), signal).catch((error: unknown) => {
    if (signal.aborted || !(error instanceof DeployError)) throw error
    emit({ type: 'warning', host: address, message: `${error.message}: ${error.answered}` })
    return undefined
  })
}

/**
 * Picks one etcd on each host that the user has given, from which to find the cluster. If any host runs an etcd, the
 * hosts without one are skipped, as they may be dead members.
 */
function seedsOn(hosts: ReadonlyMap<string, ContactedHost>, port: number | undefined): QueryableEtcd[] {
  const isAnyRunning = [...hosts.values()].some(({ etcds }) => etcds.length > 0)
  return [...hosts].flatMap(([address, { connection, etcds, error }]) => {
    if (isAnyRunning && etcds.length === 0) return []
    if (connection.kind !== 'connected') throw connection.error
    if (error !== undefined) throw error
    return [chooseEtcd(etcds, port, address)]
  })
}

/**
 * Gets the member list from the first member. If that fails, for example without credentials on its host, asks the
 * members named in `initial-cluster`.
 */
async function listMembers(
  hosts: Map<string, ContactedHost>,
  [first, ...others]: readonly QueryableEtcd[],
  about: ClusterSurveyContext,
): Promise<{ list: MemberList; isPresumed: boolean }> {
  if (first === undefined) throw usageError('give the address of a host where a member of the cluster runs')
  const fetchMemberList = async ({ answers }: QueryableEtcd) => parseMemberList((await answers()).get('members') ?? '')
  const firstList = await fetchMemberList(first)
  if (firstList !== undefined) return { list: firstList, isPresumed: false }
  const initialEntries = [first, ...others].flatMap(({ etcd }) => initialMembers(etcd))
  await reachHosts(
    initialEntries.map((entry) => memberSshAddress(entry, [...hosts.keys()], about.places)),
    about,
    hosts,
  )
  const sameCluster = [...hosts.values()]
    .flatMap(({ etcds }) => etcds)
    .filter(({ etcd }) => isSameEtcdCluster(first.etcd, etcd))
  const reported = (await Promise.all(sameCluster.map(fetchMemberList))).find((list) => list !== undefined)
  // One host may have been reached at two addresses.
  const distinct = new Map(sameCluster.map(({ etcd }) => [etcd.ids?.memberId ?? etcd.settings['name'], etcd]))
  return { list: reported ?? presumedMembers([...distinct.values()]), isPresumed: reported === undefined }
}

/** Chooses among the etcd processes of a host. Without `--port`, takes the one on port 2379, or else the first. */
function chooseEtcd(all: readonly QueryableEtcd[], port: number | undefined, address: string): QueryableEtcd {
  // Prefer a standalone etcd: the ports of one that is embedded in another program are unknown.
  const standalone = all.filter(({ etcd }) => etcd.isEmbedded !== true)
  const etcds = standalone.length > 0 ? standalone : all
  const [first] = etcds
  if (first === undefined)
    throw usageError(`no etcd runs on ${address}`, 'give the address of a host where a member of the cluster runs now')
  const selected = etcds.find(({ etcd }) => listensAt(etcd, port ?? 2379)) ?? (port === undefined ? first : undefined)
  if (selected === undefined) throw usageError(`--port ${port}: no etcd on ${address} listens there`)
  checkKind(selected.etcd, address)
  return selected
}

export function clientPortOf({ settings }: Pick<UnmanagedEtcd, 'settings'>): number {
  return socketAddressIn((settings['listen-client-urls'] ?? '').split(',')[0] ?? '')?.port ?? 2379
}

function listensAt(etcd: UnmanagedEtcd, port: number): boolean {
  return (etcd.settings['listen-client-urls'] ?? 'http://localhost:2379')
    .split(',')
    .some((url) => socketAddressIn(url)?.port === port)
}

/**
 * Returns the SSH address of a member. A loopback peer address means the host that has reported it, never the
 * controller.
 */
export function memberSshAddress(
  entry: MemberEntry,
  givenAddresses: readonly string[],
  sshAddresses: ReadonlyMap<string, string>,
): string {
  const sshAddress = sshAddresses.get(entry.name) ?? sshAddresses.get(entry.id)
  if (sshAddress !== undefined) return sshAddress
  const [url = ''] = entry.peerUrls
  const { address = '' } = socketAddressIn(url) ?? {}
  const isLocal = isLoopbackHost(address) || isWildcard(address) || url.startsWith('unix')
  return isLocal ? (givenAddresses[0] ?? address) : canonicalAddress(address)
}

/** Finds the process of a member from etcd's member list, and reads its status. */
async function surveyMember(
  entry: MemberEntry,
  expectedAddress: string,
  hosts: ReadonlyMap<string, ContactedHost>,
): Promise<SurveyedMember> {
  const hasMemberId = ({ etcd }: QueryableEtcd): boolean => etcd.ids?.memberId === entry.id
  // Search the expected host first, then all others, because SSH may reach the member's host only at an address that
  // the user has given. The IDs of a process come from its write-ahead log.
  const [address, reached] = [...hosts]
    .filter(([each]) => each === expectedAddress)
    .concat([...hosts])
    .find(([, { etcds }]) => etcds.some(hasMemberId)) ?? [expectedAddress, hosts.get(expectedAddress)]
  const unread = { entry, address, etcd: undefined, status: undefined }
  if (reached?.connection.kind !== 'connected') return { ...unread, error: reached?.connection.error }
  for (const each of reached.etcds) {
    const { etcd } = each
    if (etcd.isEmbedded === true || (etcd.ids !== undefined && !hasMemberId(each))) continue
    const answers = await each.answers()
    const status = parseEndpointStatus(answers.get('status') ?? '')
    // Fall back to the member's name: with authentication, some releases report their status only after a login.
    const hasName = (status === undefined || entry.id === '') && (etcd.settings['name'] ?? 'default') === entry.name
    if (hasMemberId(each) || status?.memberId === entry.id || hasName)
      return {
        entry,
        address,
        etcd,
        status,
        error: undefined,
        trouble: answers.get('trouble'),
        wantsUser: answers.has('auth'),
        // `answers` is keyed by the first word of each line, but `loginIn` parses the whole line that begins with `#@`.
        login: loginIn(`#@ ${answers.get('#@')}`),
      }
  }
  const why = reached.etcds.length === 0 ? 'no etcd runs there' : 'the etcd there is another member, or does not answer'
  const tried = `look for the member at ${address}`
  return {
    ...unread,
    isAbsent: reached.error === undefined,
    error: reached.error ?? new DeployError({ host: entry.name || entry.id, message: why, tried }),
  }
}
