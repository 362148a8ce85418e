import { worldOf } from '../model/by-hand.ts'
import { canDial, hasLeader, memberOn, minorOf, serves } from '../model/etcd.ts'
import { isBlocked } from '../model/links.ts'
import { bytesInUse, emptyStore } from '../model/store.ts'
import { machineAt, type Machine, type World } from '../model/world.ts'
import { linesOf, noAnswer, takeAccess, type Call, type Models } from './call.ts'
import { noUser } from './log-in.ts'

/** The scripts that read etcd through etcdctl. */
export const askingEtcd: Models = {
  'observe/probe/etcd.sh': (call) => readEtcd({ ...call, world: worldOf(call.world, call.machine) }),
  'observe/ask-cluster.sh': (call) => {
    const { world, machine, args } = call
    const { connects, logIn } = takeAccess(call)
    const isAnswered = connects() && serves(world, machine) && logIn().error === undefined
    const alarms = world.etcd.store.alarms.map((id) => `{"memberID":${decimal(id)},"alarm":1}`)
    const ofOthers = args.flatMap((url, index) => {
      const other = machineAt(world, new URL(url).hostname)
      const listens =
        other?.process?.isReady === true &&
        !isBlocked(machine, other) &&
        other.process.environment['ETCD_LISTEN_CLIENT_URLS']?.includes(url)
      if (other === undefined || listens !== true) return [`health-${index} ${url} is unhealthy: ${noAnswer}`]
      const health = serves(world, other) ? 'healthy' : 'unhealthy'
      return [`health-${index} ${url} is ${health}: `, `status-${index} ${statusJson(world, other)}`]
    })
    return linesOf([`alarms ${isAnswered ? `{"alarms":[${alarms.join()}]}` : noAnswer}`, ...ofOthers])
  },
  'observe/integrity/hashkv.sh': (call) => {
    const { world, machine } = call
    const { connects, logIn } = takeAccess(call)
    if (!connects() || logIn().error !== undefined) return noAnswer
    const answer = `[{"Endpoint":"","HashKV":{${header(machine)},"hash":${machine.data?.hash},"compact_revision":-1}}]`
    return linesOf([serves(world, machine) && 'caught up', answer])
  },
}

/** The model has no log, so the raft index never grows. */
export const raftIndex = 9

export function membersJson(world: World, machine: Machine): string {
  const members = world.etcd.members.map(({ id, name, peerUrl, clientUrls, isLearner }) => {
    const rest = JSON.stringify({ name, peerURLs: [peerUrl], clientURLs: clientUrls, isLearner })
    return `{"ID":${decimal(id)},${rest.slice(1)}`
  })
  return `{${header(machine)},"members":[${members.join(',')}]}`
}

export function statusJson(world: World, machine: Machine): string {
  const { leader, downgradeTo } = world.etcd
  const version = machine.process?.release
  const { store = emptyStore, fileBytes } = machine.data ?? {}
  const isLed = hasLeader(world, machine)
  const alarms = store.alarms.map((id) => `memberID:${decimal(id)} alarm:NOSPACE `)
  const rest = JSON.stringify({
    version,
    errors: isLed ? alarms : ['etcdserver: no leader', ...alarms],
    isLearner: memberOn(world, machine)?.isLearner,
    raftTerm: 2,
    raftIndex,
    raftAppliedIndex: raftIndex,
    dbSize: fileBytes,
    dbSizeInUse: bytesInUse(store),
    ...(minorOf(version) >= 6 && {
      storageVersion: `${machine.data?.format}.0`,
      downgradeInfo: downgradeTo === undefined ? {} : { enabled: true, targetVersion: `${downgradeTo}.0` },
    }),
  })
  const leads = isLed ? `"leader":${decimal(leader)},` : ''
  return `[{"Endpoint":"","Status":{${header(machine)},${leads}${rest.slice(1)}}]`
}

function readEtcd(call: Call): string {
  const { world, machine } = call
  const { service, connects, logIn } = takeAccess(call)
  const isAsked = connects()
  if (!isAsked && machine.process?.unit !== service && machine.crash === undefined)
    return linesOf([machine.data && `stored ${machine.data.fileBytes}`])
  const hasQuorum = isAsked && serves(world, machine)
  // As in the newer releases, the status and the member list need a login too.
  const { wantsUser, error, report } = logIn()
  const refusal = error === undefined ? [] : [...new Set([noUser, error])]
  const answer = (name: string, isAnswered: boolean, text = (): string => '', errors = refusal): string[] => {
    const failure = isAnswered ? errors : [noAnswer]
    return (failure.length > 0 ? [...failure, 'exit 1'] : [text(), 'exit 0']).map((line) => `${name} ${line}`)
  }
  const serializable = answer('serializable', isAsked, undefined, wantsUser ? [noUser] : [])
  const peers = world.machines.filter((other) => other !== machine && canDial(world, machine, other))
  return linesOf([
    ...answer('health', hasQuorum),
    hasQuorum && report,
    ...(hasQuorum && error === undefined ? [] : [...serializable, `serializable took ${isAsked ? 20 : 2000}`]),
    ...answer('members', hasQuorum, () => membersJson(world, machine)),
    ...answer('status', isAsked, () => statusJson(world, machine)),
    isAsked && error !== undefined && !hasLeader(world, machine) && 'watch watch was canceled (etcdserver: no leader)',
    // etcd opens two streams to each peer.
    ...peers.flatMap((other) => {
      const { hostname, port } = new URL(memberOn(world, other)?.peerUrl ?? '')
      return [40_000, 40_001].map(
        (localPort) => `connected ${socket(machine.addresses[0], localPort)} ${socket(hostname, Number(port))} 01`,
      )
    }),
  ])
}

export function header({ data }: Machine): string {
  return `"header":{"cluster_id":${decimal(data?.clusterId)},"member_id":${decimal(data?.memberId)},"revision":${data?.store.revision}}`
}

function decimal(id = '0'): bigint {
  return BigInt(`0x${id}`)
}

/** As in /proc/net/tcp. */
function socket(address = '', port: number): string {
  const bytes = Buffer.from(address.split('.').map(Number).toReversed())
  return `${bytes.toString('hex')}:${port.toString(16).padStart(4, '0')}`.toUpperCase()
}
