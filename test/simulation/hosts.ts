import { buffer } from 'node:stream/consumers'
import { setImmediate } from 'node:timers/promises'

import type { connectAll } from '#host/connect.ts'
import type { Connection, Host, RunResult, Script } from '#host/host.ts'
import { connectionLost, lockLost } from '#host/shell/failures.ts'
import { unreachableError } from '#host/ssh-config/reach.ts'
import { locks } from './model/locks.ts'
import type { Scene } from './model/service.ts'
import { machineAt, type Machine } from './model/world.ts'
import { modelOf } from './scripts/all.ts'
import { ScriptFailure, type Call } from './scripts/call.ts'
import { scriptNames } from './stand-ins/shell-file.ts'
import { watchUnlocked } from './unlocked-changes.ts'

/** The scene of a command, with what its hosts report besides. */
export interface RunScene extends Scene {
  /** Those with which this run has taken locks. */
  tokens: Set<string>
  /** Resolves when the run may go on. With a `moment`, which says what it does next, a second event may happen first. */
  turn(moment?: string): Promise<void> | undefined
  /** The user's answer to the question that `--yes` stands for. */
  answer(question: string): Promise<boolean>
  /** Called before and after each change, with the name of the last one. */
  mayBeCut(after?: string): void
  /** The command would take an error of the simulation for that of a host, and hide it. */
  onDefect(error: Error): void
}

/** Connects to the machines of the model. */
export function connectTo(
  scene: RunScene,
  ...[targets, options]: Parameters<typeof connectAll>
): Map<string, Connection> {
  const connections = [...targets].map(([name, sshTargets]): [string, Connection] => {
    const addresses = [sshTargets].flat().map(({ host }) => host)
    const [machine] = addresses.flatMap((address) => machineAt(scene.world, address) ?? [])
    if (machine !== undefined) return [name, { kind: 'connected', host: hostOf(scene, machine, name) }]
    const cause = Object.assign(new Error('no route to host'), { code: 'EHOSTUNREACH' })
    return [name, { kind: 'unreachable', error: unreachableError(name, addresses[0] ?? '', 22, cause) }]
  })
  for (const [name, connection] of connections) options.onConnection?.(name, connection)
  return new Map(connections)
}

function hostOf(scene: RunScene, machine: Machine, name: string): Host {
  const lent = new Map<string, string>()
  const attemptTo = (what: string) => ({ host: name, target: name, what })
  const reach = async (moment: string | undefined, what: string): Promise<void> => {
    await scene.turn(moment && `${name}: ${moment}`)
    if (machine.isDead) throw connectionLost(attemptTo(what), undefined, '')
  }
  const run: Host['run'] = async (scripts, { what, fence, input, onBlock, afterFailure, stdoutTo }) => {
    const result: RunResult = { blocks: [], stderr: '', durationMs: 1 }
    const bytes = input && (await buffer(input))
    for (const [index, script] of scripts.entries()) {
      await reach(index === 0 || script.changes ? scriptNames(script.text).at(-1) : undefined, what)
      if (fence !== undefined && locks.get(machine)?.fence.token !== fence.token) throw lockLost(attemptTo(what))
      onBlock?.(index, 'begin')
      const { stderr, ...block } = await execute(scene, machine, name, script, lent, bytes)
      stdoutTo?.(Buffer.from(block.stdout, 'latin1'))
      result.blocks.push(stdoutTo ? { ...block, stdout: '' } : block)
      result.stderr += stderr
      onBlock?.(index, 'end', block.code)
      if (block.code !== 0 && afterFailure !== 'continue') break
    }
    return result
  }
  const lock: Host['lock'] = async (fence, scripts, options) => {
    await reach('the lock', options.what)
    const holder = locks.get(machine)?.fence.holder
    if (holder !== undefined) return { kind: 'held-by-other', holder }
    const lost = Promise.withResolvers<Error>()
    const held = { fence, lose: () => lost.resolve(connectionLost(attemptTo('hold the lock'), undefined, '')) }
    locks.set(machine, held)
    scene.tokens.add(fence.token)
    const result = await run(scripts, { ...options, afterFailure: 'continue' })
    const release = async (): Promise<void> => {
      await scene.turn()
      if (locks.get(machine) === held) locks.delete(machine)
    }
    return { kind: 'locked', result, lost: lost.promise, release }
  }
  return {
    name,
    target: name,
    cost: { commands: 0, bytesSent: 0, bytesReceived: 0 },
    run,
    lock,
    stream: () => Promise.resolve({ kind: 'exit', code: 0 }),
    dial: () => Promise.reject(new Error('the model has no ports')),
    close: () => {},
  }
}

async function execute(
  scene: RunScene,
  machine: Machine,
  node: string,
  script: Script,
  lent: Call['loan']['files'],
  input: Call['input'],
) {
  const { text, files = [], changes = false } = script
  const args = [...(script.args ?? [])]
  const [assignment = '', folder] = /^ed_loan=(.*)\n/.exec(text) ?? []
  const names = scriptNames(text.slice(assignment.length))
  if (changes) {
    scene.mayBeCut()
    scene.world.nowMs += 10
    machine.node ??= node
  }
  const isLocked = scene.tokens.has(locks.get(machine)?.fence.token ?? '')
  const harmWithoutLock = isLocked ? undefined : watchUnlocked(machine, names, changes)
  const wait = async (): Promise<void> => {
    await setImmediate()
    // After a second event, the other hosts must catch up.
    await scene.turn()?.then(() => setImmediate())
  }
  let stdout = ''
  try {
    for (const name of names) {
      const model = modelOf(name)
      if (model === undefined) throw new Error(`test/simulation/scripts/all.ts has no model of this script: ${name}`)
      const mayBeCut = (): void => scene.mayBeCut(`${node}: a part of ${name}`)
      const output = model({ ...scene, machine, args, files, loan: { files: lent, folder }, input, wait, mayBeCut })
      // Other hosts run only while this one waits.
      stdout += (output instanceof Promise ? await output : output) ?? ''
    }
    return { code: 0, stdout, stderr: '' }
  } catch (error) {
    if (error instanceof ScriptFailure)
      return { code: error.code, stdout: stdout + error.stdout, stderr: error.message }
    scene.onDefect(error as Error)
    throw error
  } finally {
    const harm = harmWithoutLock?.()
    if (harm !== undefined) scene.onHarm(harm)
    if (changes) scene.mayBeCut(`${node}: ${names.at(-1)}`)
  }
}
