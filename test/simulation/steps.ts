import { answerOf, type Answer } from './answer.ts'
import { harmsOf } from './harms.ts'
import { lockedOutNodes } from './locked-out.ts'
import { clientActs } from './model/clients.ts'
import { faults, strike, type Fault } from './model/faults.ts'
import { asUnmanagedCluster } from './model/found-cluster.ts'
import { settle, unwatched } from './model/service.ts'
import type { Store } from './model/store.ts'
import { copyWorld, inventoryOf, machineOf, type World } from './model/world.ts'
import { runCommand } from './run-command.ts'
import { authLine, nodeLine, type Scenario, type Setting } from './scenarios.ts'
import { hasSecondEvent, runWithEvent } from './second-events.ts'
import { stateKey } from './state-key.ts'
import { decide, localRecord } from './user.ts'

// A trace is a list of steps, each one of these:
//   upgrade 3.7.5      a command
//   upgrade 3.7.5 @5   a command that is killed at its fifth cut; with @NAME.sh, after the first run of that script
//   recover +5 EVENT   a command with a second event at its fifth moment; see second-events.ts
//   kill node3         a fault
//   cut node2 node3    a fault of a link
//   put KEY            an act of clients
//   disown             the cluster looks as if a person had set it up
//   enter node5        the user enters a node in the inventory
//   set-version 3.6.18 the user edits the inventory's release
//   add-password       the user gives root a password in the inventory
//   tune               the user edits a setting, for which each member must restart

export interface Outcome {
  answer: Answer
  world: World
  /** What the command must not have done. */
  harms: string[]
}

export interface Interruption {
  world: World
  /** The last change before it. */
  after: string
}

/** Many scenarios begin with the same cluster. */
const prepared = new Map<string, World>()

export async function setUp(scenario: Scenario): Promise<Setting> {
  let world = scenario.begin()
  let history = stateKey(world)
  for (const step of scenario.setUp) {
    history += `; ${step}`
    const setting = { scenario: { ...scenario, pausesBehind: () => 0 }, before: world }
    world = prepared.get(history) ?? (await takeStep(setting, world, step, true))
    prepared.set(history, world)
  }
  // A node that the set-up has given up may be part of the operation.
  return { scenario, before: { ...world, user: { ...world.user, removedNodes: [] } } }
}

/** Whether the step is a command of etcd-deploy. */
export function isCommand(step: string): boolean {
  const [word = ''] = step.split(' ')
  return (
    !isFault(step) &&
    ![...Object.keys(clientActs), 'disown', 'enter', 'set-version', 'add-password', 'tune'].includes(word)
  )
}

/** `stop node1` is a fault, and `stop --on node1` a command. */
export function isFault(step: string): boolean {
  return Object.hasOwn(faults, /^(\S+) node\d/.exec(step)?.[1] ?? '')
}

export async function takeStep(setting: Setting, world: World, step: string, mustWork = false): Promise<World> {
  const [word = '', node = ''] = step.split(' ')
  if (isFault(step)) return withFault(world, step)
  if (hasSecondEvent(step)) return (await runWithEvent(setting, world, step, ['--json'])).world
  const act = clientActs[word]
  if (act !== undefined) return withStore(world, act(world, node))
  if (word === 'disown') return asUnmanagedCluster(world)
  if (word === 'enter') return withEdit(world, /(?= {2}\},\n\}\n$)/, nodeLine(node))
  if (word === 'add-password') return withEdit(world, /(?= {2}nodes: )/, authLine)
  if (word === 'tune') return withEdit(world, /(?= {2}nodes: )/, "  settings: { 'snapshot-count': 20000 },\n")
  if (word === 'set-version')
    return withEdit({ ...world, user: { ...world.user, hasGivenUp: true } }, /(?<=version: ')[^']+/, node)
  const [command = '', cut] = step.split(' @')
  const cuts: Interruption[] = []
  const outcome = await perform(setting, world, command, cut === undefined ? undefined : cuts)
  if (mustWork && outcome.answer.exitCode !== 0 && cut === undefined)
    throw new Error(`${command}: ${outcome.answer.message}`)
  const after = cut === undefined ? outcome.world : cuts[indexOf(cuts, cut)]?.world
  if (after === undefined) throw new Error(`${command} has ${cuts.length} cuts`)
  // `adopt ADDRESS` writes a new inventory, and the model has no backups.
  return /^adopt \d/.test(command) ? withEdit(after, /(?= {2}nodes: )/, '  backup: false,\n') : after
}

/** Runs a command as the user, and watches that it does no harm. `cuts` gets the distinct states on its way. */
export async function perform(
  setting: Setting,
  before: World,
  command: string,
  cuts?: Interruption[],
): Promise<Outcome> {
  const start = decide(before, command)
  const keys = new Set(cuts && [stateKey(start)])
  const onCut = (world: World, after: string, output: string): void => {
    readPauses(world, answerOf(null, output))
    const key = stateKey(world)
    if (!keys.has(key)) cuts?.push({ world, after })
    keys.add(key)
  }
  const harmIn = harmsOf(setting, start, command)
  const run = await runCommand(start, withOptions(command, '--yes', '--json'), { harmIn, ...(cuts && { onCut }) })
  const answer = answerOf(run.exitCode, run.output)
  const { world, harms } = run
  const lockedOut = lockedOutNodes(world).filter((node) => !lockedOutNodes(start).includes(node))
  if (answer.exitCode === 0) harms.push(...lockedOut.map((node) => `leaves etcdctl on ${node} without a login`))
  readPauses(world, answer)
  if (answer.exitCode === 3 && isChanged(start, world)) harms.push(`is refused after a change: ${answer.message}`)
  // A refused command has decided nothing.
  if (answer.exitCode === 3) Object.assign(world.user, { ...before.user, pausesRead: world.user.pausesRead })
  return { answer, world, harms }
}

export function isChanged(before: World, after: World): boolean {
  return essenceOf(before) !== essenceOf(after)
}

/** The inventory, the operation, the member list, and what each host runs, with which data and settings. */
function essenceOf(world: World): string {
  const { etcd, machines } = world
  return JSON.stringify([
    inventoryOf(world),
    localRecord(world)?.finish,
    etcd.members,
    machines.map(({ process, data, files }) => [process?.pid, data?.memberId, files.get('/etc/etcd/etcd.env')?.sha256]),
  ])
}

function readPauses({ user }: World, { pauses }: Answer): void {
  user.pausesRead = [...new Set([...user.pausesRead, ...pauses])]
}

export function indexOf(cuts: readonly Interruption[], cut: string): number {
  const isNamed = ({ after }: Interruption): boolean => after.endsWith(`/${cut}`) && !after.includes('a part of')
  return /^\d+$/.test(cut) ? Number(cut) - 1 : cuts.findIndex(isNamed)
}

export function withOptions(command: string, ...options: string[]): string[] {
  const args = command.split(' ')
  return args.toSpliced(args.includes('--') ? args.indexOf('--') : args.length, 0, ...options)
}

function withFault(before: World, step: string): World {
  const [fault, node = '', other] = step.split(' ') as [Fault, string?, string?]
  const world = copyWorld(before)
  const machine = machineOf(world, node)
  if (machine === undefined) throw new Error(`there is no host of ${node}`)
  strike(world, fault, machine, other === undefined ? undefined : machineOf(world, other))
  return world
}

function withStore(before: World, store: Store): World {
  if (store === before.etcd.store) return before
  if (before.etcd.leader === undefined) throw new Error('the cluster accepts no write')
  const world = copyWorld(before)
  world.etcd.store = store
  settle(unwatched(world))
  return world
}

function withEdit(world: World, pattern: RegExp, replacement: string): World {
  const { text = '', mode = 0 } = world.controller.get('inventory.ts') ?? {}
  const edited = { text: text.replace(pattern, replacement), mode }
  return { ...world, controller: new Map(world.controller).set('inventory.ts', edited) }
}
