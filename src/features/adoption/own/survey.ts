import { DeployError, refusedError, usageError } from '#base/errors.ts'
import { sharedStatePath } from '#deployed/shared-state-path.ts'
import type { Raw } from '#editing/answers.ts'
import { memberForAuth, readAuthOn, type CurrentAuth } from '#features/auth/api.ts'
import type { Connection } from '#host/host.ts'
import type { Cluster } from '#inventory/model.ts'
import { nameProblem } from '#inventory/names.ts'
import { observeHosts, type ObserveContext } from '#observe/hosts.ts'
import { memberList } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { checkUnshared, stateFetchCommand } from '#preflight/unshared.ts'
import { usableInventory } from '../inventory/valid-inventory.ts'
import { initialMembers } from '../survey/presumed-members.ts'
import { reachHosts, type ContactedHost } from '../survey/reach-hosts.ts'
import { memberSshAddress, clientPortOf, type ClusterSurveyContext } from '../survey/survey.ts'
import { Agreement } from './agreement.ts'
import { completeFromFiles } from './from-files.ts'
import { entryFromUnit, inventoryOfUnits, type ManagedMember } from './from-units.ts'
import { readManagedUnits, type ManagedUnit } from './units.ts'

/** A cluster that etcd-deploy has set up, as its hosts show it. */
export interface ManagedSurvey {
  /** The inventory without the keys that only a controller knows, and without users and roles. */
  raw: Raw
  cluster: Cluster
  members: readonly ManagedMember[]
  observed: ObservedState
  /** etcd's users and roles. Undefined if they could not be read. */
  users: CurrentAuth | undefined
  /** The keys of the inventory that were left out, because the hosts differ. */
  disputed: readonly string[]
}

/** The hosts that have been contacted, by their SSH addresses. */
type Hosts = Map<string, ContactedHost>

/**
 * Reads a cluster that etcd-deploy has set up from its hosts, to rebuild its lost inventory. Returns undefined if the
 * addresses lead to a cluster of another tool. `name` is the value of `--cluster`.
 */
export async function surveyManaged(
  hosts: Hosts,
  addresses: readonly string[],
  about: ClusterSurveyContext,
  name: string | undefined,
): Promise<ManagedSurvey | undefined> {
  const first = await findFirstMember(hosts, addresses, about, name)
  if (first === undefined) return undefined
  const members = await findAllMembers(hosts, first, about)
  // A value that applies to all hosts is taken only if enough of them agree on it.
  const agreement = new Agreement(members.length)
  const draftInventory = inventoryOfUnits(first.unit.cluster, members, agreement)
  const context = contextOf(draftInventory, members, hosts, about)
  const { cluster } = context
  const observed = await observeHosts(context)
  // If the hosts keep an encrypted copy of the controller's files (the shared state), the user should fetch that.
  if (checkUnshared(cluster, observed).length > 0) throw sharedStateError(cluster, first.entry.name)
  return {
    raw: completeFromFiles(draftInventory, cluster, new Map(reachedHosts(observed)), agreement),
    cluster,
    members,
    observed,
    users: await fetchUsers(context, observed),
    disputed: [...agreement.disputed],
  }
}

type ReadMember = ManagedMember & { unit: ManagedUnit }

/**
 * Finds a member that etcd-deploy has set up at one of the addresses. If a host has several, prefers the one of the
 * cluster `name`, then the one on `--port` (by default 2379), then the first. Returns undefined if the etcd on that
 * port belongs to another tool.
 */
async function findFirstMember(
  hosts: Hosts,
  addresses: readonly string[],
  { signal, port }: ClusterSurveyContext,
  name: string | undefined,
): Promise<ReadMember | undefined> {
  for (const address of addresses) {
    const { etcds = [] } = hosts.get(address) ?? {}
    const units = await readManagedUnits(hosts.get(address), signal)
    // A host with our unit may also run an etcd of another tool: after `adopt --revert`, or as a second cluster.
    const etcdsOfOtherTools = etcds.filter(
      ({ etcd: { starter } }) =>
        starter.kind !== 'unit' || units.every(({ service }) => starter.name !== `${service}.service`),
    )
    if (etcdsOfOtherTools.some(({ etcd }) => clientPortOf(etcd) === (port ?? 2379))) return undefined
    const unit =
      units.find(({ cluster }) => cluster === name) ??
      units.find((each) => clientPortOf(each) === (port ?? 2379)) ??
      (port === undefined && etcdsOfOtherTools.length === 0 ? units[0] : undefined)
    if (unit === undefined) continue
    if (name !== undefined && name !== unit.cluster)
      throw usageError(
        `etcd-deploy has set this cluster up as ${unit.cluster}, and its name cannot change`,
        'leave out --cluster',
      )
    return { entry: entryFromUnit(unit), address, unit }
  }
  return undefined
}

async function findAllMembers(hosts: Hosts, first: ReadMember, about: ClusterSurveyContext): Promise<ManagedMember[]> {
  const { cluster } = first.unit
  const firstMemberInventory = inventoryOfUnits(cluster, [first], new Agreement(1))
  const listed =
    memberList(await observeHosts(contextOf(firstMemberInventory, [first], hosts, about))) ?? initialMembers(first.unit)
  const entries = listed
    // A member that has never started has no name.
    .filter(({ name }) => nameProblem(name) === undefined)
    .toSorted((one, other) => one.name.localeCompare(other.name, 'en', { numeric: true }))
  // So far, `hosts` has only the addresses that the user has given. Find out which member is at each, because SSH may
  // not reach a member at the address of its peer URL.
  const namedAddresses = await Promise.all(
    [...hosts].map(async ([address, host]) => {
      const units = address === first.address ? [] : await readManagedUnits(host, about.signal)
      return units.flatMap((unit) => (unit.cluster === cluster ? [[entryFromUnit(unit).name, address] as const] : []))
    }),
  )
  const addressesByName = new Map([...namedAddresses.flat(), ...about.places])
  const sshAddresses = entries.map((entry) =>
    entry.name === first.entry.name ? first.address : memberSshAddress(entry, [first.address], addressesByName),
  )
  await reachHosts(sshAddresses, about, hosts)
  return Promise.all(
    entries.map(async (entry, index) => {
      const address = sshAddresses[index] ?? ''
      const units = await readManagedUnits(hosts.get(address), about.signal)
      const unit = units.find((each) => each.cluster === cluster && each.settings['name'] === entry.name)
      return { entry: unit === undefined ? entry : entryFromUnit(unit, entry.id), address, unit }
    }),
  )
}

/** What `observeHosts` needs to read these members, with `raw` as their inventory. */
function contextOf(
  raw: Raw,
  members: readonly ManagedMember[],
  hosts: Hosts,
  { file, emit, signal }: ClusterSurveyContext,
): ObserveContext {
  const { cluster } = usableInventory(raw, file)
  const connections = members.flatMap(({ entry, address, unit }): [string, Connection][] => {
    const connection = unit && hosts.get(address)?.connection
    return connection === undefined ? [] : [[entry.name, connection]]
  })
  return { cluster, connections: new Map(connections), emit, signal }
}

async function fetchUsers(context: ObserveContext, observed: ObservedState): Promise<CurrentAuth | undefined> {
  const node = memberForAuth(context.cluster, observed)
  return (
    node &&
    readAuthOn(context, node).catch((error: unknown) => {
      if (context.signal.aborted || !(error instanceof DeployError)) throw error
      return undefined
    })
  )
}

function sharedStateError(cluster: Cluster, holder: string): DeployError {
  return refusedError({
    code: 'state-not-in-inventory',
    message: `the hosts of ${cluster.name} have a shared state, with the whole inventory and the key of the CA`,
    next: [
      `fetch it with its passphrase: ${stateFetchCommand(cluster, holder)}`,
      `only if the passphrase is lost: move ${sharedStatePath(cluster)} away on each host, then run the same command again`,
    ],
  })
}
