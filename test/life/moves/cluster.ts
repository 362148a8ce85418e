import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { markingPlaybook } from '../../integration/support/marking-playbook.ts'
import { withOtherHostKey } from '../../integration/support/other-host-key.ts'
import { eventsOf, summaryOf } from '../../integration/support/run-events.ts'
import { otherAddress } from '../../lab/addresses.ts'
import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import { failIfAny, membersOf } from '../model.ts'
import { isNotPaused, type Move } from '../move.ts'
import type { Turn } from '../turn.ts'
import { memberHosts, reinstall, releases } from '../world.ts'

const stoppedByHostKey = [['up'], ['restart'], ['stop'], ['auth', 'rotate-key'], ['space', '--reclaim'], ['down']]

export const clusterMoves: readonly Move[] = [
  {
    name: 'apply the inventory twice',
    commands: { up: 2 },
    async play(turn) {
      await turn.reach(['up'])
      let { changed, commands } = summaryOf(await turn.reach(['up']))
      // A certificate may have become due in between.
      if (changed.length > 0) ({ changed, commands } = summaryOf(await turn.reach(['up'])))
      failIfAny([
        ...changed.map((host) => `up has changed ${host} again`),
        ...Object.entries(commands).map(([host, count]) => count > 2 && `up has needed ${count} commands on ${host}`),
      ])
    },
  },
  {
    name: 'meet another host key',
    commands: { up: 2 },
    async play(turn) {
      const { member } = turn
      await turn.reach(['up'])
      const run = await withOtherHostKey(member, () => turn.run([...turn.pick(stoppedByHostKey), '--yes', '--json']))
      failIfAny([
        (run.code === 0 || !run.stdout.includes('host-key-changed')) && `the key of ${member} was not refused`,
        eventsOf(run, 'command').some(({ host }) => host === member) && `a command has run on ${member}`,
        eventsOf(run, 'change-begin').length > 0 && 'a host was changed all the same',
      ])
    },
  },
  {
    name: 'change a setting',
    commands: { up: 16 },
    when: isNotPaused,
    play: (turn) =>
      turn.reach(['up'], {
        edit: (inventory) => (inventory.settings = { ...inventory.settings, 'snapshot-count': 10_000 + turn.number }),
      }),
  },
  { name: 'restart', commands: { restart: 10 }, play: (turn) => turn.reach(['restart']) },
  {
    name: 'stop and start',
    commands: { stop: 10, start: 10 },
    isOutage: true,
    async play(turn) {
      await turn.reach(['stop', ...turn.pick([[], ['--on', turn.member]])])
      turn.handOver()
      await turn.reach(['start'])
    },
  },
  {
    name: 'run a playbook',
    commands: { run: 6 },
    async play(turn) {
      const file = join(turn.controller.folder, '..', 'mark.ts')
      writeFileSync(file, markingPlaybook)
      await hostOutput(turn.member, 'rm -f /run/marked')
      await turn.reach(['run', file])
      // A fault may have emptied /run since.
      if (!turn.wasHit) await hostOutput(turn.member, 'test -e /run/marked')
    },
  },
  {
    name: 'patch the hosts',
    commands: { exec: 2, 'exec --rolling': 20 },
    async play(turn) {
      await turn.reach(['exec', '--sudo', '--', 'true'], { isSilent: true })
      await turn.reach(['exec', '--rolling', '--sudo', '--on', turn.member, '--', 'true'])
    },
  },
  {
    name: 'add a member',
    commands: { 'member add': 50 },
    when: (model) => isNotPaused(model) && membersOf(model).length === 3,
    play: (turn) =>
      addMembers(
        turn,
        memberHosts.filter((host) => !membersOf(turn.model).includes(host)),
      ),
  },
  {
    name: 'remove a member',
    commands: { 'member remove': 16 },
    when: (model) => membersOf(model).length === 4,
    play: (turn) => turn.reach(['member', 'remove', turn.member], { result: ({ nodes }) => delete nodes[turn.member] }),
  },
  {
    name: 'replace a member',
    commands: { 'member replace': 50 },
    async play(turn) {
      if (turn.pick([true, false])) await reinstall(turn.world, [turn.member])
      await turn.reach(['member', 'replace', turn.member])
    },
  },
  {
    name: 'change the release',
    commands: { upgrade: 30 },
    async play(turn) {
      const version = turn.pick(releases.filter((each) => each !== turn.model.inventory.version))
      const run = await turn.reach(['upgrade', version], { result: (inventory) => (inventory.version = version) })
      // A fault after the end of a downgrade prevents its backup.
      if (eventsOf(run, 'record-removed').length === 0) await turn.reach(['backup', 'now', '--on', turn.member])
    },
  },
  {
    name: 'move a member',
    commands: { 'change-ip': 24 },
    play(turn) {
      const { member, model } = turn
      const first = labHost(member).address
      const address = model.inventory.nodes[member]?.address === first ? otherAddress(member) : first
      return turn.reach(['change-ip', member, address], { result: ({ nodes }) => (nodes[member] = { address }) })
    },
  },
]

export function addMembers(turn: Turn, hosts: NodeName[]): Promise<unknown> {
  const added = Object.fromEntries(hosts.map((host) => [host, { address: labHost(host).address }]))
  return turn.reach(['member', 'add', ...hosts], { edit: ({ nodes }) => Object.assign(nodes, added) })
}
