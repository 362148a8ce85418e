import { setTimeout as sleep } from 'node:timers/promises'

import { combineErrors, exitCode, type ExitCode } from '#base/errors.ts'
import { task } from '#engine/task.ts'
import { checkBackupSpace } from '#features/backups/api.ts'
import { observeMembers } from '#found/observe-members.ts'
import { readHardware } from '#observe/disk/hardware.ts'
import type { CommonOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { unreachableHosts } from '#session/stages/hosts-provider.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { columnsOf, fit } from '#ui/fit.ts'
import { jsonText } from '#ui/json.ts'
import { measureDisks, measuredS } from './disks.ts'
import { checkHostSettings } from './host-settings.ts'
import { withLoad } from './load.ts'
import type { LoadResult } from './model.ts'
import { readRoundTrips, withExactClocks } from './network.ts'
import { checkText } from './text.ts'
import { writeTiming } from './timing.ts'
import { isCheckComplete, verdictOf, type Measured } from './verdict.ts'

export interface CheckOptions extends CommonOptions {
  write?: true
  load?: LoadResult['size']
}

/**
 * Runs `check`, which measures whether the hosts' disks and network suit etcd. `--write` puts the recommended heartbeat
 * and election timeout into the inventory, and `--load` measures under a write load.
 */
export function check(options: CheckOptions): Promise<ExitCode> {
  return withSession({ command: 'check', stdout: 'answer' }, options, async (session) => {
    const measured = await measure(session, options)
    const { recommended } = verdictOf(measured)
    // Undefined if the timing could not be written.
    const edited = options.write === true ? await writeTiming(session, recommended) : session.cluster
    // Judge again, with the timing that the inventory has now.
    const result = verdictOf({ ...measured, cluster: edited ?? session.cluster })
    const view = { colors: await loadColorsFor('stdout'), columns: process.stdout.columns ?? 120 }
    session.answer(
      `${options.json === true ? jsonText(result) : fit(checkText(result, view), columnsOf(process.stdout))}\n`,
    )
    // This is exit code 4: something needs attention.
    if (!result.suits || edited === undefined) return exitCode.differs
    return isCheckComplete(result) ? exitCode.done : exitCode.failed
  })
}

async function measure(fullSession: Session, { load: size }: CheckOptions): Promise<Measured> {
  const { cluster, observed: first } = await observeMembers(fullSession)
  const session = { ...fullSession, cluster }
  const { emit, signal } = session
  const missing = unreachableHosts(cluster, first).map(({ error }) => error)
  if (missing.length > 0) throw combineErrors(missing, `${missing.length} hosts cannot be measured`)
  const observed = await withExactClocks(session, first)
  const hosts = await task(emit, { id: 'network', what: 'measure the round trips' }, () =>
    Promise.all(
      cluster.nodes.map(async (node) => ({
        node,
        hardware: await readHardware(session, node.name),
        roundTripsMs: await readRoundTrips(session, node),
      })),
    ),
  )
  const [disks, load] =
    size === undefined
      ? await task(emit, { id: 'disks', what: `measure the disks for ${measuredS} s` }, () =>
          measureDisks(session, observed, () => sleep(measuredS * 1000, null, { signal })),
        )
      : await withLoad(session, observed, size, (run) => measureDisks(session, observed, run, { writes: true }))
  const advice = await Promise.all([checkHostSettings(session), checkBackupSpace(session)])
  return { cluster, observed, hosts, disks, load, advice: advice.flat() }
}
