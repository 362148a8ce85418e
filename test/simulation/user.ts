import type { Answer } from './answer.ts'
import { holdsForbidRestart, needsHeldMember } from './holds.ts'
import { areAllLed, isMajorityLost, machineRunning, voters, votersWithData } from './model/etcd.ts'
import { textOf } from './model/files.ts'
import { blockedMachine, isBlocked } from './model/links.ts'
import {
  inventoryNodes,
  inventoryOf,
  machineAt,
  machineOf,
  pkiIndexPath,
  spareAddresses,
  storesOn,
  type Machine,
  type World,
} from './model/world.ts'

// The user knows what has happened to the hosts, and so which conditions of advice hold, such as "if the host is lost".

/** A command that the user may run next. */
export interface Choice {
  command: string
  /** Its condition holds, so it must succeed. Otherwise the user may try it, and it may be refused. */
  mustWork: boolean
}

/** Returns the advice that the user would consider, that whose condition holds first. */
export function choicesIn(world: World, advice: readonly string[]): Choice[] {
  const choices = advice.flatMap((command) => judge(world, command) ?? [])
  // Of the hosts that may be forgotten, the first stands for all.
  const [, ...alike] = choices.filter(({ command }) => command.startsWith('member remove 10.'))
  const considered = choices.filter((choice) => !alike.includes(choice))
  return withNetwork(world, considered).toSorted((a, b) => Number(b.mustWork) - Number(a.mustWork))
}

/** While a link is down, only the start of members with intact links must work. The user repairs the network, but may try other advice first. */
function withNetwork(world: World, choices: Choice[]): Choice[] {
  const blocked = blockedMachine(world)
  if (blocked === undefined) return choices
  const stopped = world.machines.filter(({ data, process }) => data && !process)
  const isLinked = (machine: Machine): boolean =>
    world.machines.every((other) => !isBlocked(machine, other) && !isBlocked(other, machine))
  // `start` also waits for running members, and fails for one that is cut off from the leader.
  const canStart =
    stopped.length > 0 && stopped.every(isLinked) && (world.etcd.leader === undefined || areAllLed(world))
  return [
    ...choices.map(({ command, mustWork }) => ({
      command,
      mustWork: mustWork && canStart && command.startsWith('start'),
    })),
    { command: `mend ${blocked.node}`, mustWork: true },
  ]
}

/** Two members cannot restart without downtime. A user who has removed the third one accepts that. */
export function acceptsDowntime(world: World, { asksForDowntime }: Answer): boolean {
  return asksForDowntime && world.user.removedNodes.length > 0 && inventoryNodes(world).length <= 2
}

/** Notes what the user decides by typing this command. */
export function decide(before: World, command: string): World {
  const user = { ...before.user }
  const [, removed] = /^member remove (\S+)$/.exec(command) ?? []
  const leaving = removed === undefined ? goneIn(command) : [nodeNamed(before, removed)]
  user.removedNodes = [...new Set([...user.removedNodes, ...leaving])].toSorted()
  // Nothing records the later nodes of an interrupted removal, so the user may follow the advice to replace one.
  const laterNodes = /^member remove node\d( node\d)+$/.test(command) ? command.split(' ').slice(3) : []
  if (laterNodes.length > 0) user.laterRemovals = laterNodes
  if (user.laterRemovals?.some((node) => command.startsWith(`member replace ${node}`))) user.hasGivenUp = true
  if (command.includes('--continue')) user.pausesPassed = user.pausesRead.length
  if (givesUp(before, command)) user.hasGivenUp = true
  if (command.includes('--abort') && isRestoring(before)) user.keysGivenUp = []
  return { ...before, user }
}

/** Whether this command may stop all members and rename their data. An unfinished restore may have to start over. */
export function endsCluster(world: World, command: string): boolean {
  if (/^(down|snapshot restore --replace)/.test(command)) return true
  if (command.includes('--from') && world.machines.some(({ data }) => data?.madeByHand)) return true
  return restores.test(command) && (isMajorityLost(world) || isRestoring(world))
}

/** Returns the nodes whose host or data is gone, and that etcd or the inventory still has. */
export function lostNodes(world: World): string[] {
  const listed = world.etcd.members.map(({ name }) => name)
  const nodes = new Set([...inventoryNodes(world), ...listed])
  return [...nodes].filter(
    (node) => machineOf(world, node)?.isDead === true || lacksData(world, node) || isDamaged(world, node),
  )
}

/** Returns the one lost voter of a cluster with quorum. No operation but a restore may keep it from being replaced. */
export function replaceableNode(world: World): string | undefined {
  const [node = '', ...others] = lostNodes(world)
  const isVoter = inventoryNodes(world).includes(node) && voters(world).some(({ name }) => name === node)
  return isVoter &&
    !isRestoring(world) &&
    others.length === 0 &&
    votersWithData(world).length === voters(world).length - 1 &&
    hasQuorumForRepair(world)
    ? node
    : undefined
}

function hasQuorumForRepair(world: World): boolean {
  return world.etcd.leader !== undefined && !needsHeldMember(world)
}

/** Returns the command that cancels an unfinished restore, if the old cluster can still serve. */
export function wayBack(world: World): string | undefined {
  const { id, leader } = world.etcd
  if (!isRestoring(world) || localRecord(world)?.args.clusterId !== id || isMajorityLost(world)) return undefined
  if (hasSwapped(world) && leader === undefined) return undefined
  return `${finishCommand(world)?.replace(/ --gone \S+/, '')} --abort`
}

/** Whether the unfinished restore has renamed the old data on a host that answers. */
function hasSwapped(world: World): boolean {
  const oldId = localRecord(world)?.args.clusterId
  return world.machines.some(
    ({ isDead, renamed }) => !isDead && Object.values(renamed).some(({ clusterId }) => clusterId === oldId),
  )
}

function judge(world: World, command: string): Choice | undefined {
  if (restores.test(command)) return judgeRestore(world, command)
  const lost = lostNodes(world)
  const [, repair, node = '', address] = /^member (remove|replace) (\S+)(?: --with (\S+))?$/.exec(command) ?? []
  const isDead = machineOf(world, node)?.isDead === true
  if (repair !== undefined && command !== finishCommand(world)) {
    if (repair === 'remove' && hasReturned(world, node)) return { command, mustWork: true }
    // The hosts that a restore has given up can wait for its end.
    if (isRestoring(world) && !inventoryNodes(world).includes(node)) return undefined
    // A repair needs quorum. A damaged member must go first, or the new one could copy its data.
    const isNext = repair === 'remove' || isDamaged(world, node) || !lost.some((other) => isDamaged(world, other))
    const mustWork = lost.includes(node) && isNext && hasQuorumForRepair(world)
    if (address === 'ADDRESS') {
      const spare = spareAddresses.findLast((each) => machineAt(world, each) && !inventoryOf(world).includes(each))
      return isDead && spare ? { command: command.replace(address, spare), mustWork } : undefined
    }

    if (lost.includes(node)) return repair === 'replace' && isDead ? undefined : { command, mustWork }
    // A node that has not joined yet may be dropped, and the host of a removed one cleaned up.
    const isVoter = voters(world).some(({ name }) => name === node)
    return repair === 'remove' && !isVoter && !isDead ? { command, mustWork: false } : undefined
  }
  // A cancelled removal leaves the entry to the user if the inventory has changed meanwhile.
  const [, entered] = /^enter (\S+)$/.exec(command) ?? []
  if (entered !== undefined)
    return world.user.hasGivenUp && !lost.includes(entered) ? { command, mustWork: true } : undefined
  const [, added] = /^member add (\S+)$/.exec(command) ?? []
  if (/\b[A-Z]{3,}\b/.test(command) || (added && !inventoryNodes(world).includes(added))) return undefined
  // After `--force-new-cluster`, this advice needs a step by hand first.
  if (added && world.machines.some(({ data }) => data?.madeByHand === 'cluster')) return { command, mustWork: false }
  // With authentication, `status` always recommends TLS. That is no repair.
  if (command === 'tls enable' && inventoryOf(world).includes("mode: 'off'") && finishCommand(world) !== command)
    return undefined
  if (/^(unplug|set-version)/.test(command)) return { command, mustWork: true }
  // `status` cannot know that unreachable hosts are dead.
  if (isMajorityLost(world)) return { command, mustWork: false }
  if (command.startsWith('rotate-certs --ca') && holdsForbidRestart(world)) return { command, mustWork: false }
  // A defragmentation needs a voter to spare, and a fourth voter three others. So stopped members must start first.
  const allRun = voters(world).every((each) => machineRunning(world, each))
  if (command === 'space --reclaim') return { command, mustWork: allRun }
  if (added && !allRun && voters(world).length === 3 && command !== finishCommand(world))
    return { command, mustWork: false }
  const named = /^(?:start|adopt --convert) --on (\S+)$/.exec(command)?.[1]?.split(',')
  if (named !== undefined) return { command, mustWork: named.every((each) => !lost.includes(each)) }
  // A change of members needs quorum, also when it is resumed.
  if (command.startsWith('member ') && world.etcd.leader === undefined) return { command, mustWork: false }
  // Repair comes first, as does the cleanup of a returned host. An operation can be cancelled only early.
  const isClear = lost.length === 0 && !inventoryNodes(world).some((each) => hasReturned(world, each))
  return { command, mustWork: isClear && !givesUp(world, command) }
}

const restores = /^(recover|snapshot restore)\b/

/** The user gives up only dead hosts, and only a cluster that cannot be repaired. The only snapshot is backup.db. */
function judgeRestore(world: World, advised: string): Choice | undefined {
  if (givesUp(world, advised)) return { command: advised, mustWork: false }
  // If a restored cluster is lost with all its data, the user wants the snapshot again, not the data from before.
  if (finishCommand(world)?.includes('backup.db') === true && world.machines.every(({ data }) => data === undefined)) {
    if (advised.includes('--from FILE')) return judgeRestore(world, advised.replace('FILE', 'backup.db'))
    if (advised.includes('--from node')) return undefined
  }
  // An unfinished removal has taken these out of the inventory.
  const removing = /^member remove (\S+)$/.exec(finishCommand(world) ?? '')?.slice(1) ?? []
  const leaving = removing.filter((node) => !inventoryNodes(world).includes(node) && isRecordedMember(world, node))
  const emptied = leaving.filter((node) => !machineOf(world, node)?.data)
  const isDead = (node: string): boolean =>
    machineOf(world, node)?.isDead === true || isReplacedHostDead(world, node) || emptied.includes(node)
  // `recover` asks whether the dead hosts cannot start again. Without a terminal, `--gone` is the answer.
  const known = [...inventoryNodes(world), ...leaving, ...world.etcd.members.map(({ name }) => name)]
  const dead = [...new Set(known.filter(isDead))].toSorted()
  const isRerun = advised === finishCommand(world) && !needsDecision(world)
  const isUnanswered = goneIn(advised).length === 0 && dead.length > 0 && !isRerun
  const command = isUnanswered ? advised.replace(/^recover/, `recover --gone ${dead.join(',')}`) : advised
  const gone = goneIn(command)
  const isWanted = command.startsWith('recover') ? endsCluster(world, command) : command.includes('backup.db')
  // The user stands by the hosts that the unfinished restore has given up, also if one is back.
  const recorded = isRestoring(world) ? goneIn(finishCommand(world) ?? '') : []
  const returned = gone.filter((node) => !isDead(node))
  if (!isWanted || returned.some((node) => !recorded.includes(node)) || /\b[A-Z]{3,}\b/.test(command)) return undefined
  if (returned.length > 0 && !hasSwapped(world)) return { command, mustWork: false }
  const [, source] = /--from (node\d)/.exec(command) ?? []
  if (source !== undefined && revisionOn(machineOf(world, source)) < Math.max(...world.machines.map(revisionOn)))
    return undefined
  const isComplete = [...inventoryNodes(world), ...leaving].every((node) => !isDead(node) || gone.includes(node))
  const isDecided = source !== undefined || command.includes('--from backup.db') || !needsDecision(world)
  return { command, mustWork: isComplete && isDecided }
}

/** `recover` asks only about the members that `pki/` still records. */
function isRecordedMember({ controller }: World, node: string): boolean {
  const index = controller.get(pkiIndexPath(controller) ?? '')?.text ?? '{}'
  const { formed } = JSON.parse(index) as { formed?: { members?: { name: string }[] } }
  return formed?.members?.some(({ name }) => name === node) === true
}

/** During `member replace --with`, the member counts as being on its old host until the new one is set up. */
function isReplacedHostDead(world: World, node: string): boolean {
  const isSetUp = machineOf(world, node)?.files.has('/etc/etcd/etcd.env') === true
  const isReplaced = finishCommand(world) === `member replace ${node}`
  return isReplaced && !isSetUp && world.machines.some((each) => each.node === node && each.isDead)
}

/** Whether the unfinished restore has lost data that it needs. It may then refuse, but must name a way to continue. */
function needsDecision(world: World): boolean {
  if (!isRestoring(world)) return false
  const { clusterId, onHost } = localRecord(world)?.args ?? {}
  const hasNewData = world.etcd.id !== clusterId && votersWithData(world).length > 0
  if (onHost !== undefined) return !hasNewData && hasLostData(machineOf(world, onHost.host))
  return hasNewData && world.machines.some((machine) => !machine.isDead && hasLostData(machine))
}

function revisionOn(machine: Machine | undefined): number {
  return Math.max(0, ...(machine ? storesOn(machine) : []).map(({ revision }) => revision))
}

function hasLostData(machine: Machine | undefined): boolean {
  return machine?.isDead === true || machine?.isWiped === true
}

function goneIn(command: string): string[] {
  return /--gone (\S+)/.exec(command)?.[1]?.split(',') ?? []
}

export function isRestoring(world: World): boolean {
  return restores.test(finishCommand(world) ?? '')
}

/** Whether the host is back with its member of an earlier cluster. */
function hasReturned(world: World, node: string): boolean {
  const machine = machineOf(world, node)
  if (machine?.isDead !== false || isRestoring(world)) return false
  // An interrupted cleanup has renamed the data, but not yet deleted this record.
  const formed = JSON.parse(textOf(machine, '/var/lib/etcd-deploy/etcd/formed.json') || '{}') as { clusterId?: string }
  return (machine.data?.clusterId ?? formed.clusterId ?? world.etcd.id) !== world.etcd.id
}

/** Advice names a member without a node by its ID. */
function nodeNamed({ etcd, machines }: World, word: string): string {
  const url = etcd.members.find(({ id }) => id === word)?.peerUrl
  const machine =
    url === undefined ? undefined : machines.find(({ addresses }) => addresses.includes(new URL(url).hostname))
  return machine?.node ?? word
}

function givesUp(world: World, command: string): boolean {
  const [, release] = /^upgrade (\d\S+)/.exec(command) ?? []
  const isReversal =
    release !== undefined && localRecord(world) !== undefined && localRecord(world)?.args.to !== release
  return command !== finishCommand(world) && (isReversal || /--abort|--revert/.test(command))
}

function isDamaged(world: World, node: string): boolean {
  const { hash = 1, madeByHand } = machineOf(world, node)?.data ?? {}
  return hash !== 1 || madeByHand === 'alone' || madeByHand === 'forced'
}

function lacksData(world: World, node: string): boolean {
  const machine = machineOf(world, node)
  const entry = world.etcd.members.find(({ peerUrl }) => machine?.addresses.includes(new URL(peerUrl).hostname))
  if (entry?.name === '' && machine?.data !== undefined) return machine.data.memberId !== entry.id
  return (
    machine?.data === undefined &&
    world.etcd.members.some(
      ({ name, peerUrl }) => name === node && machine?.addresses.includes(new URL(peerUrl).hostname),
    )
  )
}

function finishCommand(world: World): string | undefined {
  return localRecord(world)?.finish.replace('etcd-deploy ', '').replace(`${process.cwd()}/`, '')
}

export function localRecord({
  controller,
}: World): { finish: string; args: { to?: string; clusterId?: string; onHost?: { host: string } } } | undefined {
  const [, file] = [...controller].find(([path]) => path.endsWith('.operation.json')) ?? []
  return file && (JSON.parse(file.text) as ReturnType<typeof localRecord>)
}
