import { readFileSync } from 'node:fs'

import { expect } from 'vitest'

import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { loadClients } from './cluster.ts'
import { eventText, summaryOf } from './run-events.ts'
import type { Site } from './site.ts'

/** Runs `upgrade` while clients write, and expects that they notice nothing and that `up` agrees with the result. */
export async function changeRelease(site: Site, release: string, load = {}): Promise<Run> {
  const recorder = await startRecorder({ ...load, ...(await loadClients(site)) })
  const run = await site.run(['upgrade', release, '--yes'], { timeoutMs: 300_000 })
  const report = await recorder.stop()
  expect(run.code, eventText(run)).toBe(0)
  expectUnharmed(report, { longestGapMs: 2000 + report.ownStallMs })
  for (const host of Object.keys(site.inventory.nodes) as NodeName[])
    expect(await readVersionOn(host), host).toBe(release)
  expect(readFileSync(site.file, 'utf8')).toContain(`"version": "${release}"`)
  site.inventory = { ...site.inventory, version: release }
  expect(summaryOf(await site.run('up')).changed).toEqual([])
  return run
}

export async function readVersionOn(host: NodeName): Promise<string | undefined> {
  return /"version":"([^"]+)"/.exec(await readStatusOn(host))?.[1]
}

export function readStatusOn(host: NodeName): Promise<string> {
  return hostOutput(host, 'etcdctl --endpoints=https://127.0.0.1:2379 endpoint status -w json')
}
