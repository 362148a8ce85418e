import { addMember, hasLeader, memberOn, promoteMember, removeMember } from '../model/etcd.ts'
import { makeDirectory, remove } from '../model/files.ts'
import { isBlocked } from '../model/links.ts'
import { settle, startUnit, stopUnit } from '../model/service.ts'
import type { Member } from '../model/world.ts'
import { linesOf, needQuorum, ScriptFailure, takeAccess, type Call, type Models } from './call.ts'
import { handOver, renameData } from './start-and-stop.ts'

/** The scripts that change etcd's member list, or the addresses of members. */
export const changingMembers: Models = {
  'features/members/add-member.sh': (call) => {
    const [, url = '', learner] = call.args.splice(0, 3)
    const isAdded = call.world.etcd.members.some(({ name, peerUrl }) => name === '' && peerUrl === url)
    request(call, () => (isAdded ? undefined : addMember(call.world, call.machine, url, learner !== '')))
  },
  'features/members/promote-once-caught-up.sh': (call) => {
    const member = memberWith(call, call.args.splice(0, 2)[0])
    request(call, () => (member ? promoteMember(call.world, member) : 'member not found'))
  },
  'features/members/stop-and-leave.sh': (call) => {
    const { world, machine } = call
    const [id, transferee, urls = '', service = ''] = call.args
    const others = urls
      .split(' ')
      .map((url) => world.machines.find((each) => memberOn(world, each)?.clientUrls.includes(url)))
    const member = memberWith(call, id)
    const through = others.at(-1)
    if (!member || !through || !others.every((other) => other && !isBlocked(machine, other) && hasLeader(world, other)))
      return
    handOver(call, transferee)
    stopUnit(call, machine, service)
    if (removeMember(world, through, member) === undefined) settle(call)
    else startUnit(call, machine, service)
  },
  'features/members/remove-member.sh': (call) => {
    const [id, transferee = ''] = call.args.splice(0, 5)
    const member = memberWith(call, id)
    if (transferee !== '') call.world.etcd.leader = transferee.split(/[= ]/)[0]
    request(call, () => member && removeMember(call.world, call.machine, member))
  },
  'features/members/stop-and-rename.sh': (call) => {
    const [data = '', , service = '', ...marks] = call.args
    stopUnit(call, call.machine, service)
    renameData(call, data)
    remove(call.machine, ...marks)
  },
  'steps/scripts/update-peer-url-of.sh': (call) => updatePeerUrl(call, call.args.splice(0, 2)),
  'features/addresses/update-own-peer-url.sh': (call) => {
    const idAndUrl = call.args.splice(0, 2)
    updatePeerUrl({ ...call, args: call.args.slice(5) }, idAndUrl)
    call.mayBeCut()
  },
  'features/addresses/probe.sh': ({ machine: { redirects, data } }) =>
    linesOf([
      'tool iptables',
      redirects.length > 0 && 'chain iptables',
      ...redirects.map((rule) => `rule iptables ${rule.replace(/ (\d+)$/, ':$1')}`),
      data && 'size 100',
    ]),
  'features/addresses/add-rules.sh': (call) =>
    redirect(
      call,
      call.args
        .slice(3)
        .join(' ')
        .split(/ ?iptables /)
        .slice(1),
    ),
  'features/addresses/remove-all-rules.sh': (call) => redirect(call, []),
  'features/addresses/copy-data.sh': (call) => {
    const [service = '', name, data] = call.args
    stopUnit(call, call.machine, service)
    makeDirectory(call.machine, `${data}/${name}`)
  },
}

/** Sends a request through the host's member. `change` returns etcd's error, if any. */
export function request(call: Call, change: () => string | undefined): void {
  needQuorum(call, takeAccess(call))
  const error = change()
  if (error !== undefined) throw new ScriptFailure(`Error: etcdserver: ${error}`)
  settle(call)
}

function updatePeerUrl(call: Call, [id, url = '']: string[]): void {
  const member = memberWith(call, id)
  request(call, () => (member ? void (member.peerUrl = url) : 'member not found'))
}

function redirect(call: Call, rules: string[]): void {
  call.machine.redirects = rules
  settle(call)
}

function memberWith({ world }: Call, id: string | undefined): Member | undefined {
  return world.etcd.members.find((member) => member.id === id)
}
