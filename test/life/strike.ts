import type { ChildProcess } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'

import { runStruck } from '../faults/strike.ts'
import { countEvents } from '../instruments/kill-events.ts'
import type { Run, RunOptions } from '../instruments/run-cli.ts'
import { changedByBlackout } from '../integration/support/blackout.ts'
import { filesOf, syncDisk } from '../lab/disks.ts'
import { killHost, type NodeName } from '../lab/lab.ts'
import { controllerDisk } from '../lab/power.ts'
import { mustRun } from '../lab/process.ts'
import { failIfAny, membersOf } from './model.ts'
import type { Step } from './step.ts'
import { reinstall, type World } from './world.ts'

type Start = (options: Partial<RunOptions>) => Promise<Run>

const writtenByTimers = ['/var/backups']

/** Runs a command with its fault. Afterwards all hosts answer again, but a lost one is empty. */
export async function strike(
  world: World,
  { name: drawn, event, host, hasEvents }: NonNullable<Step['fault']> & { host: NodeName; hasEvents: boolean },
  start: Start,
): Promise<{ run: Run; wasHit: boolean }> {
  // A command without events may have no connection yet. It may also succeed without a host that its move needs later.
  const name = !hasEvents && (drawn === 'ssh reset' || drawn === 'lost host') ? 'power cut' : drawn
  if (name !== drawn) console.log(`      ${name} instead`)
  // What the walk has prepared must not be lost.
  await syncDisk(controllerDisk)
  if (name === 'blackout when done') {
    const run = await start({})
    if (run.code !== 0) return { run, wasHit: false }
    // Later checks would miss a lost change, as the advice of `status` repeats it.
    const changed = await changedByBlackout(filesOf(controllerDisk), membersOf(world.model), writtenByTimers)
    failIfAny(changed.map((file) => `the blackout has changed a file: ${file}`))
    return { run, wasHit: true }
  }
  let wasHit = false
  const aimed = hasEvents ? start : byTheClock(start, () => (wasHit = true))
  // The directory exists only on the host's own loop device.
  const filler = join(filesOf(`${host}-system`), 'filler')
  const whileStopped = async (): Promise<void> =>
    name === 'lost host' ? killHost(host) : void (await mustRun('sh', ['-c', fill, 'sh', filler]))
  const isLasting = name === 'lost host' || name === 'disk full'
  const run = await (isLasting ? aimed({ killAt: event, whileStopped }) : runStruck(aimed, name, event, host))
  if (hasEvents) wasHit = countEvents(run.events) >= event
  rmSync(filler, { force: true })
  if (wasHit && name === 'lost host') await reinstall(world, [host])
  return { run, wasHit }
}

/** Stops a run without events after a time that grows with `killAt`. The program needs the first second to start. */
function byTheClock(start: Start, onHit: () => void): Start {
  return async ({ killAt = 0, signal = 'SIGKILL', whileStopped, onStart }) => {
    let acted: Promise<void> | undefined
    const hit = (child: ChildProcess): void => {
      if (!child.kill(whileStopped === undefined ? signal : 'SIGSTOP')) return
      onHit()
      acted = whileStopped?.({ type: 'note', message: 'the time is up' }).finally(() => child.kill('SIGCONT'))
      acted?.catch(() => {})
    }
    const run = await start({
      onStart(child) {
        onStart?.(child)
        setTimeout(hit, 1000 + killAt * 300, child)
      },
    })
    await acted
    return run
  }
}

/** Reserves all blocks without writing them, so that the image of the disk does not grow. */
const fill = `: >"$1"; at=0 size=${2 ** 33}
while [ $size -ge 4096 ]; do
  if fallocate -o $at -l $size "$1" 2>/dev/null; then at=$((at + size)); else size=$((size / 2)); fi
done`
