import { canDial, hasLeader, memberOn, serves } from '../model/etcd.ts'
import { installFiles, move, remove, textOf, writeFile } from '../model/files.ts'
import { settle, startUnit, stopUnit } from '../model/service.ts'
import type { Machine } from '../model/world.ts'
import { linesOf, ScriptFailure, takeAccess, type Access, type Call, type Models } from './call.ts'
import { unitLines } from './read-host.ts'

export const startingAndStopping: Models = {
  'steps/scripts/start-member.sh': (call) => start(takeMember(call)),
  'features/members/start-learner.sh': (call) => start({ ...takeMember(call), mayBeLearner: true }),
  'steps/scripts/start-and-remember.sh': async (call) => {
    await start(takeMember(call))
    installFiles(call.machine, call.files)
  },
  'steps/scripts/wait-for-member.sh': (call) => awaitOrRollBack(takeMember(call)),
  'steps/scripts/restart-member.sh': (call) => restartWithFiles(call, () => installFiles(call.machine, call.files)),
  'steps/scripts/restart-stuck-member.sh': async (call) => {
    const member = takeMember(call)
    if (!(await becomesHealthy(member))) restart(member)
    await awaitOrRollBack(member)
  },
  'steps/scripts/archive-empty-log.sh': ({ args }) => void args.splice(0, 3),
  'steps/begin-start.sh': (call) => startUnit(call, call.machine, call.args.shift()?.replace('.service', '') ?? ''),
  'steps/move-leader.sh': (call) => handOver(call, call.args.splice(0)[0]),
  'steps/stop-member.sh': (call) => {
    handOver(call, call.args.shift())
    stopUnit(call, call.machine, takeAccess(call).service)
  },
  'features/cluster/down/disable-member.sh': (call) => disable(call, call.args[0] ?? ''),
}

/** A call with the arguments of member-functions.sh. */
export interface MemberCall extends Access {
  call: Call
  /** The directory with the files for a rollback. */
  previous: string
  /** The nodes that the member must be able to dial. */
  peers: string[]
  mayBeLearner?: true
}

export function takeMember(call: Call): MemberCall {
  const [, previous = ''] = call.args.splice(0, 3)
  const access = takeAccess(call)
  return { call, previous, ...access, peers: call.args[0]?.match(/[\w-]+(?==)/g) ?? [] }
}

/** restart.sh */
export async function restartWithFiles(call: Call, replaceFiles: (previous: string) => void): Promise<void> {
  const [transferee, replaced = ''] = call.args.splice(0, 2)
  const member = takeMember(call)
  if (replaced !== '') {
    backUp(call.machine, member.previous, replaced.split(' '))
    replaceFiles(member.previous)
    call.mayBeCut()
  }
  handOver(call, transferee)
  restart(member)
  await awaitOrRollBack(member)
}

export function handOver({ world, machine }: Call, transferee = ''): void {
  const { etcd } = world
  if (transferee !== '' && etcd.leader === machine.data?.memberId) etcd.leader = transferee.split(/[= ]/)[0]
}

export function disable(call: Call, service: string): void {
  call.machine.enabledUnits = call.machine.enabledUnits.filter((unit) => unit !== service)
  stopUnit(call, call.machine, service)
}

/** The other hosts of the wave run their scripts meanwhile. */
export async function becomesHealthy(member: MemberCall): Promise<boolean> {
  if (!isHealthy(member)) await member.call.wait()
  return isHealthy(member)
}

/** The output of report.sh. */
export function report({ call: { machine }, service }: MemberCall): string {
  return linesOf(['#@ report', ...unitLines(machine, service), '#@ journal', machine.crash?.message, '#@ end'])
}

export function start(member: MemberCall): Promise<void> {
  startUnit(member.call, member.call.machine, member.service)
  return awaitOrRollBack(member)
}

function restart({ call, service }: MemberCall): void {
  stopUnit(call, call.machine, service)
  startUnit(call, call.machine, service)
}

function isHealthy({ call: { world, machine }, connects, logIn, mayBeLearner, peers }: MemberCall): boolean {
  const dials = (node: string): boolean =>
    world.machines.some((other) => memberOn(world, other)?.name === node && canDial(world, machine, other))
  // `can_read` tries no login, but a member that asks for one has locked out a host without the program.
  const { wantsUser, hasProgram } = logIn()
  if (wantsUser && !hasProgram) return false
  return connects() && (mayBeLearner ? hasLeader : serves)(world, machine) && peers.every(dials)
}

async function awaitOrRollBack(member: MemberCall): Promise<void> {
  const { call, previous } = member
  const { machine } = call
  if (await becomesHealthy(member)) return remove(machine, previous)
  const output = report(member)
  const isOneWay = machine.files.has(`${previous}/one-way`) && machine.process !== undefined
  if (!machine.files.has(`${previous}/list`) || isOneWay) throw new ScriptFailure('', output)
  for (const [index, path] of backedUp(machine, previous).entries()) {
    const file = machine.files.get(`${previous}/${index}`)
    if (file === undefined) machine.files.delete(path)
    else machine.files.set(path, file)
  }
  settle(call)
  restart(member)
  const isBack = await becomesHealthy(member)
  if (isBack) remove(machine, previous)
  throw new ScriptFailure('', `${output}#@ rolled-back ${isBack ? 'healthy' : 'unhealthy'}\n`)
}

/** The backups of an interrupted restart stay, as they are the last files that worked. */
function backUp(machine: Machine, previous: string, paths: readonly string[]): void {
  const before = backedUp(machine, previous)
  const all = [...new Set([...before, ...paths])]
  writeFile(machine, `${previous}/list`, all.join('\n'))
  for (const [index, path] of all.entries()) {
    const file = machine.files.get(path)
    if (file !== undefined && index >= before.length) machine.files.set(`${previous}/${index}`, file)
  }
}

function backedUp(machine: Machine, previous: string): string[] {
  return textOf(machine, `${previous}/list`).match(/.+/g) ?? []
}

/** rename-data.sh */
export function renameData({ world, machine, endsCluster, onHarm }: Call, directory: string): void {
  if (machine.data === undefined) return
  const { clusterId, memberId, format, store } = machine.data
  if (machine.process !== undefined) onHarm('renames the data of a running member')
  if (!endsCluster && clusterId === world.etcd.id && world.etcd.members.some(({ id }) => id === memberId))
    onHarm('renames the data of a member')
  const folder = `${directory}/member.${new Date().toISOString().replaceAll(/:|\.\d+/g, '')}`
  move(machine, `${directory}/member`, folder)
  machine.renamed = { ...machine.renamed, [`${folder}/snap/db`]: { clusterId, memberId, format, store } }
  machine.data = undefined
}
