import { emptyStore, type Store } from './store.ts'

/** Everything that a command can read or change. A copy of it is one state of the simulation. */
export interface World {
  /** The clock of the controller and of all hosts. */
  nowMs: number
  machines: Machine[]
  etcd: Etcd
  /** The inventory, `pki/` and the operation record, by their paths in the controller's directory. */
  controller: ReadonlyMap<string, ControllerFile>
  user: User
}

export interface Machine {
  /** The node that it belongs to. A spare machine has none. */
  node: string | undefined
  addresses: string[]
  isDead: boolean
  /** A fault has deleted its data, and it has got no new data since. */
  isWiped: boolean
  hasAccounts: boolean
  files: Map<string, HostFile>
  enabledUnits: string[]
  process: Process | undefined
  /** The unit that systemd keeps restarting, and its last line in the journal. */
  crash: { unit: string; message: string } | undefined
  data: Data | undefined
  /** The data in `member.DATE`, by the path of its database. */
  renamed: Readonly<Record<string, Pick<Data, 'clusterId' | 'memberId' | 'format' | 'store'>>>
  /** The rules of `change-ip`, each as `OLD PORT NEW PORT`. */
  redirects: string[]
  /** The first address of each host to which it cannot connect. */
  blocked: readonly string[]
}

export interface HostFile {
  readonly type: 'directory' | 'regular file'
  /** A binary contains only its path on the controller, which names its release. */
  readonly text: string
  readonly sha256: string
  readonly mode: number
  readonly owner: string
  readonly group: string
}

export interface Process {
  unit: string
  pid: number
  startedMs: number
  executable: string
  release: string
  environment: Readonly<Record<string, string>>
  /** etcd reads its CAs only when it starts. */
  clientCas: string
  peerCas: string
  /** It has had a leader, so systemd knows it as started, and it answers clients. */
  isReady: boolean
}

export interface Data {
  clusterId: string
  memberId: string
  /** The minor version whose format it has. */
  format: string
  /** The last index in its newest snapshot of the raft log. */
  snapshotIndex: number
  /** Equal on all members whose data is intact. */
  hash: number
  /** The cluster's store when this member last had a leader. */
  store: Store
  /** The size of the database with its free pages. */
  fileBytes: number
  /**
   * etcd's tools have made a new cluster of this data. `alone`: it runs beside the cluster of the world. `forced`: it
   * has the IDs of that cluster, and has removed all other members, which do not know that yet.
   */
  madeByHand?: 'alone' | 'forced' | 'cluster'
  /** The cluster's member list when this member last had a leader. */
  list?: StoredList
  /** The members of a new cluster, until the first start with this data. */
  founders?: readonly Pick<Member, 'id' | 'name' | 'peerUrl'>[] | undefined
}

/** The buckets `members` and `members_removed` of a database. */
export interface StoredList {
  readonly members: readonly Omit<Member, 'clientUrls'>[]
  readonly removed: readonly string[]
}

/** What raft has agreed on in the newest cluster. A member that has a leader is never behind. */
export interface Etcd {
  /** Empty before the bootstrap. */
  id: string
  members: Member[]
  /** The IDs of the removed members. */
  removed: readonly string[]
  /** How many members were ever added. */
  added: number
  leader: string | undefined
  /** The minor version of the cluster. */
  version: string
  /** The highest one that it ever had. */
  highestVersion: string
  downgradeTo: string | undefined
  store: Store
  /** The store with which the first member has started. */
  firstStore: Store
  /** How many clusters were formed, including this one. */
  generation: number
}

export interface Member {
  id: string
  /** Empty until the first start of a member that was added. */
  name: string
  peerUrl: string
  clientUrls: string[]
  isLearner: boolean
}

export interface ControllerFile {
  readonly text: string
  readonly mode: number
}

/** What the user has read and decided so far. */
export interface User {
  /** The pauses whose instructions were printed. */
  pausesRead: string[]
  /** How many of them were followed by `--continue`. */
  pausesPassed: number
  removedNodes: string[]
  /** The nodes after the first one of a `member remove` that names several. */
  laterRemovals?: string[]
  /** The keys whose loss a question has counted, and the user has accepted. */
  keysGivenUp: string[]
  /** The user has tried to cancel or reverse the operation. */
  hasGivenUp: boolean
}

export const spareAddresses = ['10.0.0.8', '10.0.0.9']

/** Returns an empty machine for each of `node1` to `nodeN`, and the spare ones. */
export function newWorld(nodes: number): World {
  const nodeMachines = Array.from({ length: nodes }, (_, index) =>
    newMachine(`node${index + 1}`, `10.0.0.${index + 1}`),
  )
  return {
    nowMs: Date.UTC(2027, 0, 1),
    machines: [...nodeMachines, ...spareAddresses.map((address) => newMachine(undefined, address))],
    etcd: noCluster(),
    controller: new Map(),
    user: { pausesRead: [], pausesPassed: 0, removedNodes: [], keysGivenUp: [], hasGivenUp: false },
  }
}

export function noCluster(): Etcd {
  return {
    id: '',
    members: [],
    removed: [],
    added: 0,
    leader: undefined,
    version: '',
    highestVersion: '',
    downgradeTo: undefined,
    store: emptyStore,
    firstStore: emptyStore,
    generation: 0,
  }
}

/** Copies share the objects that are read-only, as thousands of them stay in memory. */
export function copyWorld({ nowMs, machines, etcd, controller, user }: World): World {
  return {
    nowMs,
    machines: machines.map((machine) => ({
      ...machine,
      files: new Map(machine.files),
      process: machine.process && { ...machine.process },
      data: machine.data && { ...machine.data },
    })),
    etcd: { ...etcd, members: etcd.members.map((member) => ({ ...member })) },
    controller,
    user: structuredClone(user),
  }
}

/** Returns the machine at the node's address in the inventory, or the last one that a removed node had. */
export function machineOf(world: World, node: string): Machine | undefined {
  const [, address = ''] = new RegExp(`\\b${node}: \\{\\s*address: '(.+?)'`).exec(inventoryOf(world)) ?? []
  const { machines } = world
  return (
    machines.find(({ addresses }) => addresses.includes(address)) ?? machines.findLast((each) => each.node === node)
  )
}

export function machineAt({ machines }: World, address: string): Machine | undefined {
  return machines.find(({ addresses, isDead }) => !isDead && addresses.includes(address))
}

/** Returns the contents of all databases that can be read on this machine, also of the renamed ones. */
export function storesOn({ isDead, data, renamed }: Machine): Store[] {
  return isDead ? [] : [data, ...Object.values(renamed)].flatMap((each) => each?.store ?? [])
}

export function inventoryNodes(world: World): string[] {
  return inventoryOf(world).match(/\bnode\d(?=: \{)/g) ?? []
}

/** The index of the newest revision of `pki/`. */
export function pkiIndexPath(controller: World['controller']): string | undefined {
  const indexes = [...controller.keys()].filter((path) => /^pki\/\w+\/\d+\/cluster\.json$/.test(path))
  return indexes.toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true })).at(-1)
}

export function inventoryOf({ controller }: World): string {
  return controller.get('inventory.ts')?.text ?? ''
}

function newMachine(node: string | undefined, address: string): Machine {
  return {
    node,
    addresses: [address],
    isDead: false,
    isWiped: false,
    hasAccounts: false,
    files: new Map(),
    enabledUnits: [],
    process: undefined,
    crash: undefined,
    data: undefined,
    renamed: {},
    redirects: [],
    blocked: [],
  }
}
