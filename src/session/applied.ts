import { readdir, readFile, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'

import { syncPath } from '#base/durable-files.ts'
import { isSameMember } from '#desired/recorded-members.ts'
import type { Cluster, Machine, Node } from '#inventory/model.ts'
import { appliedVersion, isKnownAppliedVersion, migrateApplied } from '#migrations/applied-inventory.ts'
import { writeInPki } from '#pki/files.ts'
import { hasSamePeerAddress } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'

/** The keys of an inventory that describe the cluster. The others belong to the controller that reads it. */
const clusterKeys = ['version', 'nodes', 'tls', 'paths', 'service', 'backup', 'auth', 'deliveries'] as const
type ClusterDescription = Pick<Cluster, (typeof clusterKeys)[number]>

const fileName = 'applied.json'

/**
 * The content of `applied.json`: the inventory as it was last applied to the cluster. The file is in `pki/`, so that it
 * reaches other controllers together with the certificates that were issued for it.
 */
interface AppliedFile {
  v: number
  clusterId: string
  cluster: ClusterDescription
  binaries: Cluster['binaries']
}

/**
 * Records the inventory of a successful run in `applied.json`. Unattended commands such as `maintain` use that record,
 * as the inventory file may have been edited since. Records nothing before the cluster is bootstrapped (`formed`), or
 * if the inventory lacks a member.
 */
export async function recordApplied(store: PkiStore, fullCluster: Cluster): Promise<void> {
  const cluster = withoutNewNodes(fullCluster, store)
  if (store.records.formed === undefined || !hasAllMembers(cluster, store)) return
  const before = await readApplied(store)
  if (before?.v === appliedVersion && describeSame(before.cluster, cluster)) return
  const { clusterId } = store.records.formed
  const file: AppliedFile = {
    v: appliedVersion,
    clusterId,
    cluster: clusterDescription(cluster),
    binaries: cluster.binaries,
  }
  await removeTemporaryFiles(store)
  // Flush the inventory file to disk first. Otherwise a power failure could undo its last edit but keep this record,
  // and the next run would apply the older file.
  for (const path of [fullCluster.file, dirname(fullCluster.file)]) syncPath(path)
  writeInPki(store.folder, [{ path: pathOf(store), content: `${JSON.stringify(file, undefined, 2)}\n` }])
}

/**
 * Returns the cluster as it was last applied, with the SSH logins and secrets of the local inventory. If there is no
 * `applied.json`, as after an earlier release of etcd-deploy, returns the local cluster without its new nodes.
 */
export async function appliedCluster(
  local: Cluster,
  store: PkiStore | undefined,
): Promise<{ cluster: Cluster; isRecorded: boolean }> {
  const file = store && (await readApplied(store))
  if (file === undefined) return { cluster: withoutNewNodes(local, store), isRecorded: false }
  const applied = withLocalAccess(migrateApplied(file, local), local)
  const controllerEntries = Object.entries(local).filter(([key]) => !clusterKeys.some((each) => each === key))
  // Where the two differ only in logins and sources of secrets, prefer the local section.
  const clusterEntries = clusterKeys.map((key) => [key, isSame(local[key], applied[key]) ? local[key] : applied[key]])
  const cluster = Object.fromEntries([
    ...controllerEntries,
    ...clusterEntries.filter(([, value]) => value !== undefined),
  ]) as Cluster
  return {
    // The local source of binaries may fit only the local version.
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
export function describeSame(one: ClusterDescription, other: ClusterDescription): boolean {
  return isSame(clusterDescription(one), clusterDescription(other))
}

/**
 * Removes the temporary file of a run that was killed while it wrote the record. The old record is then still in place,
 * so the next run writes again and gets here.
 */
async function removeTemporaryFiles({ folder }: PkiStore): Promise<void> {
  const names = (await readdir(folder)).filter((name) => name.startsWith(`.${fileName}.new-`))
  await Promise.all(names.map((name) => rm(join(folder, name), { force: true })))
}

/**
 * Ignores a record that is damaged, or is about another cluster or other members. An earlier release of etcd-deploy may
 * have changed the members without updating it.
 */
async function readApplied(store: PkiStore): Promise<AppliedFile | undefined> {
  try {
    const file = JSON.parse(await readFile(pathOf(store), 'utf8')) as AppliedFile
    const { nodes } = file.cluster
    const hasSameMembers =
      hasAllMembers(file.cluster, store) && nodes.length === (store.records.formed?.members ?? nodes).length
    return isKnownAppliedVersion(file.v) && file.clusterId === store.records.formed?.clusterId && hasSameMembers
      ? file
      : undefined
  } catch {
    return undefined
  }
}

function withoutNewNodes(cluster: Cluster, store: PkiStore | undefined): Cluster {
  const members = store?.records.formed?.members ?? []
  const nodes = cluster.nodes.filter((node) => members.some((member) => isSameMember(node, member)))
  return nodes.length === 0 ? cluster : { ...cluster, nodes }
}

function hasAllMembers({ nodes }: ClusterDescription, store: PkiStore): boolean {
  const members = store.records.formed?.members ?? []
  return members.every((member) => nodes.some((node) => node.name === member.name && hasSamePeerAddress(node, member)))
}

/** Gives the recorded cluster this machine's SSH settings and its source of root's password. */
function withLocalAccess(applied: ClusterDescription, local: Cluster): ClusterDescription {
  const { nodes, deliveries, auth } = applied
  const machines = [...local.nodes, ...(local.deliveries ?? []).map(({ machine }) => machine)]
  const withLoginOf = <M extends Machine>(machine: M, localMachine: Machine | undefined): M =>
    localMachine === undefined ? machine : { ...machine, ssh: localMachine.ssh, timeouts: localMachine.timeouts }
  // Match nodes by address, not by name: after an edit of its address, a node's SSH settings may be for another host.
  const findLocalNode = (node: Node): Node | undefined => local.nodes.find((each) => hasSamePeerAddress(each, node))
  const members = nodes.map((node) =>
    withLoginOf(withZoneOf(node, findLocalNode(node)), findLocalNode(node) ?? withLocalLogin(node, local)),
  )
  const findLocalMachine = ({ name }: Machine): Machine | undefined =>
    [...members, ...machines].find((each) => each.name === name)
  const root = auth?.root && local.auth?.root
  return {
    ...applied,
    nodes: members,
    ...(auth && root && { auth: { ...auth, root } }),
    ...(deliveries && {
      deliveries: deliveries.map((each) => ({
        ...each,
        machine: withLoginOf(each.machine, findLocalMachine(each.machine)),
      })),
    }),
  }
}

/** A zone changes nothing on a host, so that of the local inventory counts at once. */
function withZoneOf(node: Node, localNode: Node | undefined): Node {
  if (localNode === undefined) return node
  const { zone: _, ...rest } = node
  return localNode.zone === undefined ? rest : { ...rest, zone: localNode.zone }
}

/**
 * For a recorded node whose address the local inventory lacks. If controllers share `pki/` (`state`), `applied.json`
 * may have the key paths and the SSH user of another controller. So this returns the login of a local node, with the
 * recorded address. Without sharing it returns undefined, and the recorded login is used.
 */
function withLocalLogin({ name, ssh: { host, port } }: Node, { state, nodes }: Cluster): Node | undefined {
  const localNode = nodes.find((node) => node.name === name) ?? nodes[0]
  return state && localNode && { ...localNode, ssh: { ...localNode.ssh, host, port } }
}

function clusterDescription(cluster: ClusterDescription): ClusterDescription {
  // `tls.plain` exists only during a stage of `tls enable`, and is not part of an inventory.
  const { plain: _, ...tls } = cluster.tls
  return Object.fromEntries(clusterKeys.map((key) => [key, key === 'tls' ? tls : cluster[key]])) as ClusterDescription
}

function isSame(one: unknown, other: unknown): boolean {
  const [first, second] = [one, other].map((value) => JSON.parse(JSON.stringify([value], withoutAccess)) as unknown)
  return isDeepStrictEqual(first, second)
}

/**
 * A replacer for `JSON.stringify` that hides what may differ between controllers: SSH settings and the sources of
 * secrets. It also hides zones, which need not be applied.
 */
function withoutAccess(_: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  // The source of a secret has `from`, but so has a role's key range. Only the source has one of these keys too.
  const namesSource = ['label', 'name', 'path'].some((key) => key in value)
  if (namesSource && 'from' in value && typeof value.from === 'string') return 'a secret'
  return 'ssh' in value && 'timeouts' in value
    ? { ...value, ssh: undefined, timeouts: undefined, zone: undefined }
    : value
}

function pathOf({ folder }: PkiStore): string {
  return join(folder, fileName)
}
