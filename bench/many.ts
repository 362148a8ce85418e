import { copyFile } from 'node:fs/promises'
import { join } from 'node:path'

import { labReset, nodes } from '../test/lab/lab.ts'
import { measure, type Command, type Cost } from './measure.ts'
import { median } from './median.ts'
import { inventoryName, makeSite } from './site.ts'
import type { Bench } from './situation.ts'
import { ownCommand } from './tools.ts'
import { openWays } from './ways.ts'

/** The cost of one `status` for many clusters: the share of each additional host, without its SSH login. */
export interface Many {
  /** From one number of hosts to the next. Equal values mean that the cost grows linearly. */
  steps: { from: number; to: number; seconds: number; cpuMsPerHost: number; memoryMiBPerHost: number }[]
}

/** Clusters of three hosts: 30, 99 and 201 hosts. The single cluster shows what the start of the program costs. */
const counts = [1, 10, 33, 67] as const

/** Uses many inventories for the same three hosts. To the controller each is a cluster. */
export async function measureMany(bench: Bench): Promise<Many> {
  const names = nodes.slice(0, 3)
  await labReset(names)
  const hostAccess = await openWays(names, { rttMs: 0 }, bench.folder)
  const site = await makeSite({ ...bench, ways: hostAccess, folder: join(bench.folder, 'many') })
  await measure(ownCommand(['up', '--json'], site), site.folder)
  const inventories = Array.from({ length: Math.max(...counts) }, (_, index) => `inventory-${index + 1}.mjs`)
  for (const name of inventories) await copyFile(join(site.folder, inventoryName), join(site.folder, name))

  const logins = (count: number): Command => ({
    args: [
      process.execPath,
      join(import.meta.dirname, 'handshakes.ts'),
      ...inventories.slice(0, count).map((name) => join(site.folder, name)),
    ],
  })
  const costs = { status: counts.map((): Cost[] => []), logins: counts.map((): Cost[] => []) }
  for (let round = 1; round <= bench.rounds; round++) {
    for (const [index, count] of counts.entries()) {
      const status = ownCommand(['status', '--json'], site, inventories.slice(0, count))
      costs.status[index]?.push((await measure(status, site.folder)).cost)
      costs.logins[index]?.push((await measure(logins(count), site.folder)).cost)
      bench.say(`status of ${count} clusters, ${round}`)
    }
  }
  await hostAccess.close()
  const of = (kind: keyof typeof costs, index: number, key: keyof Cost): number =>
    median((costs[kind][index] ?? []).map((cost) => cost[key]))
  const steps = counts.slice(1).map((count, index) => {
    const from = (counts[index] ?? 0) * names.length
    const to = count * names.length
    const perHost = (key: keyof Cost): number => {
      const added = (kind: keyof typeof costs): number => of(kind, index + 1, key) - of(kind, index, key)
      return (added('status') - added('logins')) / (to - from)
    }
    return {
      from,
      to,
      seconds: of('status', index + 1, 'seconds'),
      cpuMsPerHost: 1000 * perHost('cpuSeconds'),
      memoryMiBPerHost: perHost('memoryMiB'),
    }
  })
  return { steps }
}
