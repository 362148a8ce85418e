import {
  installScript,
  processesOf,
  startCrashingClient,
  type DependentUnit,
} from '../integration/support/dependent-units.ts'
import { harmfulChanges, repairsIn, type HarmfulChange } from '../integration/support/host-changes.ts'
import { eventsOf, eventText } from '../integration/support/run-events.ts'
import { hostOutput, type NodeName } from '../lab/lab.ts'
import { failIfAny, membersOf } from './model.ts'
import type { Turn } from './turn.ts'
import type { World } from './world.ts'

// What other people do to a member's host between two commands.

/** These units stay, and must run after every later step. */
const addedUnits: Readonly<Record<string, readonly DependentUnit[]>> = {
  'a unit requires etcd': ['app-requires', 'app-indirect'],
  'units are part of etcd': ['app-part'],
  'units are bound to etcd': ['app-bound', 'app-after@a\\x2db'],
}
const crashingClient = 'a crashing unit wants etcd'

export const hostChangeNames = [...Object.keys(addedUnits), crashingClient, ...harmfulChanges.map(({ name }) => name)]

/** Makes the change on one host. If it is harmful, also checks that it is noticed, and follows the advice. */
export async function changeHost(turn: Turn, name: string): Promise<void> {
  const { world, member: host } = turn
  const harmful = harmfulChanges.find((change) => change.name === name)
  // The controller must be up to date, or it would be refused for that.
  turn.controller.write(turn.model.inventory)
  turn.getSecrets()
  await turn.reach(['status'])
  if (harmful !== undefined) return expectRepair(turn, host, harmful)
  if (name === crashingClient) {
    await hostOutput(host, startCrashingClient)
    const command = ['sh', '-c', 'sleep 2; ! systemctl is-active -q etcd']
    await turn.reach(['exec', '--rolling', '--on', host, '--', ...command])
    await hostOutput(host, 'systemctl stop app-wants || :')
    return
  }
  const units = addedUnits[name] ?? []
  await hostOutput(host, `${installScript(units)}; sync`)
  world.clientUnits.set(host, [...new Set([...(world.clientUnits.get(host) ?? []), ...units])])
}

async function expectRepair(turn: Turn, host: NodeName, change: HarmfulChange): Promise<void> {
  await hostOutput(host, change.script)
  const status = await turn.run(['status', '--json'])
  failIfAny([(status.code !== 4 || !change.finding.test(status.stdout)) && `status has missed it: ${status.stdout}`])
  const stopping = turn.pick([['restart'], ['stop'], ['exec', '--rolling', '--', 'true']])
  const refused = await turn.run([stopping[0] ?? '', '--on', host, '--yes', '--json', ...stopping.slice(1)])
  const [repair] = repairsIn(refused, change)
  failIfAny([
    (refused.code !== 3 || repair === undefined) && `the stop was not refused with a repair: ${eventText(refused)}`,
    eventsOf(refused, 'change-begin').length > 0 && 'a host was changed all the same',
  ])
  await turn.reach(repair ?? [], { ...(repair?.[0] === 'member' && { isOnce: true }) })
  if (change.cleanUp !== undefined) await hostOutput(host, change.cleanUp)
  // A power cut must not undo the repair.
  await hostOutput(host, 'sync')
}

/** `hasCrashed`: a fault has hit the hosts, so systemd itself may have stopped units. They are started again. */
export async function clientUnitProblems({ model, clientUnits }: World, hasCrashed: boolean): Promise<string[]> {
  const problems: string[] = []
  for (const host of membersOf(model)) {
    const units = clientUnits.get(host) ?? []
    if (units.length === 0) continue
    if (hasCrashed) await hostOutput(host, installScript(units))
    for (const [unit, pid] of Object.entries(await processesOf(host, units)))
      if (pid === 0) problems.push(`${host}: ${unit} does not run`)
  }
  return problems
}
