import { readdir, readFile, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'

import { syncPath, writeFiles } from '#base/durable-files.ts'
import { isSameMember } from '#desired/recorded-members.ts'
import { defaultCaYears, longLeafDays } from '#inventory/lifetimes.ts'
import type { Cluster, Machine, Node } from '#inventory/model.ts'
import { isSamePlace } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'

/** The keys of an inventory that describe the cluster. The others belong to the controller that reads it. */
const keys = ['version', 'nodes', 'tls', 'paths', 'service', 'backup', 'auth', 'deliveries'] as const
type Described = Pick<Cluster, (typeof keys)[number]>

const fileName = 'applied.json'

/** `applied.json` is in `pki/`, so that it reaches other controllers together with the certificates issued for it. */
interface AppliedFile {
  /** Version 1 has `leafDays: 365` and `caYears: 10` also if the inventory did not set them. */
  v: 1 | 2
  clusterId: string
  cluster: Described
  binaries: Cluster['binaries']
}

/** Records the inventory of a successful run. A run on only some of the members records nothing. */
export async function recordApplied(store: PkiStore, whole: Cluster): Promise<void> {
  const cluster = amongMembers(whole, store)
  if (store.records.formed === undefined || !hasAllMembers(cluster, store)) return
  const before = await readApplied(store)
  if (before?.v === 2 && describeSame(before.cluster, cluster)) return
  const { clusterId } = store.records.formed
  const file: AppliedFile = { v: 2, clusterId, cluster: described(cluster), binaries: cluster.binaries }
  await removeUnfinished(store)
  // After a power cut, the next run would otherwise apply an older inventory.
  for (const path of [whole.file, dirname(whole.file)]) syncPath(path)
  writeFiles([{ path: pathOf(store), content: `${JSON.stringify(file, undefined, 2)}\n`, mode: 0o600 }])
}

/**
 * Returns the cluster as it was applied last, with the logins and secrets of the local inventory. Without a record, as
 * after an earlier release, it is the local one without new nodes.
 */
export async function appliedCluster(
  local: Cluster,
  store: PkiStore | undefined,
): Promise<{ cluster: Cluster; isRecorded: boolean }> {
  const file = store && (await readApplied(store))
  if (file === undefined) return { cluster: amongMembers(local, store), isRecorded: false }
  const applied = withLocalAccess(file.v === 1 ? withPresentDefaults(file.cluster, local) : file.cluster, local)
  const rest = Object.entries(local).filter(([key]) => !keys.some((each) => each === key))
  const chosen = keys.map((key) => [key, isSame(local[key], applied[key]) ? local[key] : applied[key]])
  const cluster = Object.fromEntries([...rest, ...chosen.filter(([, value]) => value !== undefined)]) as Cluster
  return {
    cluster: cluster.version === local.version ? cluster : { ...cluster, binaries: file.binaries },
    isRecorded: true,
  }
}

/** Whether the inventory that was applied last has `auth`. */
export async function appliedAuth(store: PkiStore): Promise<'set' | 'none' | 'unknown'> {
  const file = await readApplied(store)
  if (file === undefined) return 'unknown'
  return file.cluster.auth === undefined ? 'none' : 'set'
}

/** Whether two inventories differ at most in how their controllers reach the hosts and find secrets. */
export function describeSame(one: Described, other: Described): boolean {
  return isSame(described(one), described(other))
}

/**
 * Removes the temporary file of a run that was killed in `writeFiles`. Such a run also leaves the old record, so the
 * next run reaches this function.
 */
async function removeUnfinished({ folder }: PkiStore): Promise<void> {
  const names = (await readdir(folder)).filter((name) => name.startsWith(`.${fileName}.new-`))
  await Promise.all(names.map((name) => rm(join(folder, name), { force: true })))
}

/** Ignores a record that is damaged, or outdated because an earlier release has changed the members since. */
async function readApplied(store: PkiStore): Promise<AppliedFile | undefined> {
  try {
    const file = JSON.parse(await readFile(pathOf(store), 'utf8')) as AppliedFile
    const { nodes } = file.cluster
    const fits = hasAllMembers(file.cluster, store) && nodes.length === (store.records.formed?.members ?? nodes).length
    return [1, 2].includes(file.v) && file.clusterId === store.records.formed?.clusterId && fits ? file : undefined
  } catch {
    return undefined
  }
}

/** A lifetime in a record of version 1 was a default if the local inventory has today's default in its place. */
function withPresentDefaults(applied: Described, { tls: local }: Cluster): Described {
  const { leafDays, caYears } = applied.tls
  const tls = {
    ...applied.tls,
    ...(leafDays === 365 && local.leafDays === longLeafDays && { leafDays: longLeafDays }),
    ...(caYears === 10 && local.caYears === defaultCaYears && { caYears: defaultCaYears }),
  }
  return { ...applied, tls }
}

function amongMembers(cluster: Cluster, store: PkiStore | undefined): Cluster {
  const members = store?.records.formed?.members ?? []
  const nodes = cluster.nodes.filter((node) => members.some((member) => isSameMember(node, member)))
  return nodes.length === 0 ? cluster : { ...cluster, nodes }
}

function hasAllMembers({ nodes }: Described, store: PkiStore): boolean {
  const members = store.records.formed?.members ?? []
  return members.every((member) => nodes.some((node) => node.name === member.name && isSamePlace(node, member)))
}

function withLocalAccess(applied: Described, local: Cluster): Described {
  const { nodes, deliveries, auth } = applied
  const machines = [...local.nodes, ...(local.deliveries ?? []).map(({ machine }) => machine)]
  const access = <M extends Machine>(machine: M, own: Machine | undefined): M =>
    own === undefined ? machine : { ...machine, ssh: own.ssh, timeouts: own.timeouts }
  // Match nodes by address, not by name: after an edit of its address, a node's SSH settings may be for another host.
  const ownNode = (node: Node): Node | undefined => local.nodes.find((each) => isSamePlace(each, node))
  const members = nodes.map((node) => access(node, ownNode(node) ?? withOwnLogin(node, local)))
  const ownMachine = ({ name }: Machine): Machine | undefined =>
    [...members, ...machines].find((each) => each.name === name)
  const root = auth?.root && local.auth?.root
  return {
    ...applied,
    nodes: members,
    ...(auth && root && { auth: { ...auth, root } }),
    ...(deliveries && {
      deliveries: deliveries.map((each) => ({ ...each, machine: access(each.machine, ownMachine(each.machine)) })),
    }),
  }
}

/** With shared state, the record may have the paths and the login of another controller. */
function withOwnLogin({ name, ssh: { host, port } }: Node, { state, nodes }: Cluster): Node | undefined {
  const own = nodes.find((node) => node.name === name) ?? nodes[0]
  return state && own && { ...own, ssh: { ...own.ssh, host, port } }
}

function described(cluster: Described): Described {
  // A stage of `tls enable` is no part of an inventory.
  const { plain: _, ...tls } = cluster.tls
  return Object.fromEntries(keys.map((key) => [key, key === 'tls' ? tls : cluster[key]])) as Described
}

function isSame(one: unknown, other: unknown): boolean {
  const [first, second] = [one, other].map((value) => JSON.parse(JSON.stringify([value], withoutAccess)) as unknown)
  return isDeepStrictEqual(first, second)
}

function withoutAccess(_: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  // `from` alone does not identify the source of a secret, because a role's key range has that property too.
  const hasPlace = ['label', 'name', 'path'].some((key) => key in value)
  if (hasPlace && 'from' in value && typeof value.from === 'string') return 'a secret'
  return 'ssh' in value && 'timeouts' in value ? { ...value, ssh: undefined, timeouts: undefined } : value
}

function pathOf({ folder }: PkiStore): string {
  return join(folder, fileName)
}
