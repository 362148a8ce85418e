import { addMember, enableDowngrade, memberOn, storedList, unlist as unlistIds } from './etcd.ts'
import { textOf, writeFile } from './files.ts'
import type { Scene } from './service.ts'
import type { Data, Etcd, Machine, World } from './world.ts'

/** What etcd's own tools do to the member of a host, or to the member list. */
export const byHand = {
  /** `etcdutl snapshot restore` on one host, whose member then is a cluster of its own. */
  'restore-one'({ data }: Machine): void {
    const soleMember = { id: '8e9e05c52164694d', name: 'default', peerUrl: 'http://localhost:2380', isLearner: false }
    const list = { members: [soleMember], removed: [] }
    Object.assign(data ?? {}, { clusterId: restoredId, memberId: soleMember.id, madeByHand: 'alone', list })
  },
  /** The same on all hosts, with their member list. */
  'restore-all'(_: Machine, { world }: Scene): void {
    world.etcd.id = restoredId
    for (const { data } of world.machines)
      if (data !== undefined) Object.assign(data, { clusterId: restoredId, madeByHand: 'cluster' })
  },
  /** `--force-new-cluster`. The others exit when this member tells them that they are removed. */
  'force-new': ({ data }: Machine, { world }: Scene): void => data && endOthers(world, data),
  /** The same while the member is cut off. It is stopped before the others hear of it. */
  'force-apart'(machine: Machine, { world }: Scene): void {
    const { data } = machine
    Object.assign(machine, { process: undefined, crash: undefined })
    if (data?.list === undefined) return
    const etcd = {
      ...world.etcd,
      ...data.list,
      members: data.list.members.map((each) => ({ ...each, clientUrls: [] })),
    }
    keepOnly(etcd, data.memberId)
    Object.assign(data, { madeByHand: 'forced', list: storedList(etcd) })
  },
  /** `etcdctl member add` with an address at which no member starts. */
  'add-voter'(machine: Machine, { world }: Scene): void {
    addMember(world, machine, unusedUrl, false)
    for (const each of world.machines) if (each.data && memberOn(world, each)) each.data.list = storedList(world.etcd)
  },
  'add-learner'(machine: Machine, { world }: Scene): void {
    addMember(world, machine, unusedUrl, true)
  },
  /** `etcdctl member remove`. */
  unlist,
  /** `etcdctl member remove` and `member add`, without deleting the old data. */
  relist(machine: Machine, scene: Scene): void {
    const member = memberOn(scene.world, machine)
    unlist(machine, scene)
    if (member !== undefined)
      scene.world.etcd.members.push({ ...member, id: 'b0b0b0b0b0b0b0b0', name: '', clientUrls: [] })
  },
  /** `etcdctl member update` with a wrong address. */
  'wrong-url'(machine: Machine, { world }: Scene): void {
    Object.assign(memberOn(world, machine) ?? {}, { peerUrl: unusedUrl })
  },
  'right-url'(machine: Machine, { world }: Scene): void {
    Object.assign(memberOn(world, machine) ?? {}, { peerUrl: `http://${machine.addresses[0]}:2380` })
  },
  /** `etcdutl defrag` as root, while the member is stopped. */
  'defrag-as-root'(machine: Machine): void {
    machine.process = undefined
    writeFile(machine, database, textOf(machine, database), { mode: 0o600 })
  },
  /** `etcdutl migrate`, while the member is stopped. */
  migrate(machine: Machine): void {
    machine.process = undefined
    if (machine.data !== undefined) machine.data.format = '3.5'
  },
  /** `etcdctl downgrade enable`. */
  'enable-downgrade'(machine: Machine, { world }: Scene): void {
    enableDowngrade(world, machine, '3.5')
  },
  'cancel-downgrade'(_: Machine, { world }: Scene): void {
    world.etcd.downgradeTo = undefined
  },
  /** `etcdctl snapshot save` into the data directory. */
  'save-beside'(machine: Machine): void {
    writeFile(machine, '/var/lib/etcd/backup.db', 'keys')
  },
}

/** The world as this machine's member knows it. */
export function worldOf(world: World, machine: Machine): World {
  const { data, node: name = '' } = machine
  if (data?.madeByHand !== 'alone') return world
  const members = [{ id: data.memberId, name, peerUrl: 'http://localhost:2380', clientUrls: [], isLearner: false }]
  return { ...world, etcd: { ...world.etcd, id: data.clusterId, members, leader: data.memberId, store: data.store } }
}

/** A member that has removed the others tells them so, and its data becomes that of the cluster. */
export function endOthers({ etcd }: World, data: Data): void {
  keepOnly(etcd, data.memberId)
  etcd.store = data.store
  data.madeByHand = 'cluster'
}

function keepOnly(etcd: Etcd, keptId: string): void {
  const others = etcd.members.map(({ id }) => id).filter((id) => id !== keptId)
  unlistIds(etcd, others)
}

function unlist({ data }: Machine, { world: { etcd } }: Scene): void {
  unlistIds(etcd, [data?.memberId ?? ''])
}

const database = '/var/lib/etcd/member/snap/db'
const restoredId = 'cdf818194e3a8c32'
const unusedUrl = 'http://10.0.0.7:2380'
