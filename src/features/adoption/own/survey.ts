import { DeployError, refusedError, usageError } from '#base/errors.ts'
import { sharedStatePath } from '#deployed/shared-state-path.ts'
import type { Raw } from '#editing/answers.ts'
import { memberForAuth, readAuthOn, type FoundAuth } from '#features/auth/api.ts'
import type { Connection } from '#host/host.ts'
import type { Cluster } from '#inventory/model.ts'
import { nameProblem } from '#inventory/names.ts'
import { observeHosts, type ObserveContext } from '#observe/hosts.ts'
import { memberList } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { checkUnshared, fetchLine } from '#preflight/unshared.ts'
import { usableInventory } from '../inventory/valid-inventory.ts'
import { initialMembers } from '../survey/presumed-members.ts'
import { reachHosts, type Reached } from '../survey/reach-hosts.ts'
import { addressOf, clientPortOf, type Surveying } from '../survey/survey.ts'
import { Agreement } from './agreement.ts'
import { withFiles } from './from-files.ts'
import { entryOf, inventoryOfUnits, type OwnMember } from './from-units.ts'
import { readOwnUnits, type OwnUnit } from './units.ts'

/** A cluster that etcd-deploy has set up, as its hosts show it. */
export interface OwnSurvey {
  /** The inventory without the keys that only a controller knows, and without users and roles. */
  raw: Raw
  cluster: Cluster
  members: readonly OwnMember[]
  observed: ObservedState
  /** Undefined if they could not be read. */
  users: FoundAuth | undefined
  /** The keys of the inventory that were left out, because the hosts differ. */
  disputed: readonly string[]
}

type Hosts = Map<string, Reached>

/** Returns undefined if the addresses lead to a cluster of another tool. `name`: the value of `--cluster`. */
export async function surveyOwn(
  hosts: Hosts,
  addresses: readonly string[],
  about: Surveying,
  name: string | undefined,
): Promise<OwnSurvey | undefined> {
  const first = await firstMember(hosts, addresses, about, name)
  if (first === undefined) return undefined
  const members = await allMembers(hosts, first, about)
  const agreement = new Agreement(members.length)
  const units = inventoryOfUnits(first.unit.cluster, members, agreement)
  const context = contextOf(units, members, hosts, about)
  const { cluster } = context
  const observed = await observeHosts(context)
  if (checkUnshared(cluster, observed).length > 0) throw hasSharedState(cluster, first.entry.name)
  return {
    raw: withFiles(units, cluster, new Map(reachedHosts(observed)), agreement),
    cluster,
    members,
    observed,
    users: await usersOf(context, observed),
    disputed: [...agreement.disputed],
  }
}

type ReadMember = OwnMember & { unit: OwnUnit }

/** Without `--port`, the cluster on the usual port counts, else the only one. */
async function firstMember(
  hosts: Hosts,
  addresses: readonly string[],
  { signal, port }: Surveying,
  name: string | undefined,
): Promise<ReadMember | undefined> {
  for (const address of addresses) {
    const { etcds = [] } = hosts.get(address) ?? {}
    const units = await readOwnUnits(hosts.get(address), signal)
    // After `adopt --revert`, and beside a cluster of etcd-deploy, another tool runs an etcd too.
    const foreign = etcds.filter(
      ({ etcd: { starter } }) =>
        starter.kind !== 'unit' || units.every(({ service }) => starter.name !== `${service}.service`),
    )
    if (foreign.some(({ etcd }) => clientPortOf(etcd) === (port ?? 2379))) return undefined
    const unit =
      units.find(({ cluster }) => cluster === name) ??
      units.find((each) => clientPortOf(each) === (port ?? 2379)) ??
      (port === undefined && foreign.length === 0 ? units[0] : undefined)
    if (unit === undefined) continue
    if (name !== undefined && name !== unit.cluster)
      throw usageError(
        `etcd-deploy has set this cluster up as ${unit.cluster}, and its name cannot change`,
        'leave out --cluster',
      )
    return { entry: entryOf(unit), address, unit }
  }
  return undefined
}

async function allMembers(hosts: Hosts, first: ReadMember, about: Surveying): Promise<OwnMember[]> {
  const { cluster } = first.unit
  const alone = inventoryOfUnits(cluster, [first], new Agreement(1))
  const listed = memberList(await observeHosts(contextOf(alone, [first], hosts, about))) ?? initialMembers(first.unit)
  const entries = listed
    // A member that has never started has no name.
    .filter(({ name }) => nameProblem(name) === undefined)
    .toSorted((one, other) => one.name.localeCompare(other.name, 'en', { numeric: true }))
  // So far, `hosts` has only the addresses that the user has given. SSH may not reach their peer URLs.
  const given = await Promise.all(
    [...hosts].map(async ([address, host]) => {
      const units = address === first.address ? [] : await readOwnUnits(host, about.signal)
      return units.flatMap((unit) => (unit.cluster === cluster ? [[entryOf(unit).name, address] as const] : []))
    }),
  )
  const known = new Map([...given.flat(), ...about.places])
  const places = entries.map((entry) =>
    entry.name === first.entry.name ? first.address : addressOf(entry, [first.address], known),
  )
  await reachHosts(places, about, hosts)
  return Promise.all(
    entries.map(async (entry, index) => {
      const address = places[index] ?? ''
      const units = await readOwnUnits(hosts.get(address), about.signal)
      const unit = units.find((each) => each.cluster === cluster && each.settings['name'] === entry.name)
      return { entry: unit === undefined ? entry : entryOf(unit, entry.id), address, unit }
    }),
  )
}

function contextOf(
  raw: Raw,
  members: readonly OwnMember[],
  hosts: Hosts,
  { file, emit, signal }: Surveying,
): ObserveContext {
  const { cluster } = usableInventory(raw, file)
  const connections = members.flatMap(({ entry, address, unit }): [string, Connection][] => {
    const connection = unit && hosts.get(address)?.connection
    return connection === undefined ? [] : [[entry.name, connection]]
  })
  return { cluster, connections: new Map(connections), emit, signal }
}

async function usersOf(context: ObserveContext, observed: ObservedState): Promise<FoundAuth | undefined> {
  const node = memberForAuth(context.cluster, observed)
  return (
    node &&
    readAuthOn(context, node).catch((error: unknown) => {
      if (context.signal.aborted || !(error instanceof DeployError)) throw error
      return undefined
    })
  )
}

function hasSharedState(cluster: Cluster, holder: string): DeployError {
  return refusedError({
    code: 'state-not-in-inventory',
    message: `the hosts of ${cluster.name} have a shared state, with the whole inventory and the key of the CA`,
    next: [
      `fetch it with its passphrase: ${fetchLine(cluster, holder)}`,
      `only if the passphrase is lost: move ${sharedStatePath(cluster)} away on each host, then run the same command again`,
    ],
  })
}
