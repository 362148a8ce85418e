import { expect, onTestFinished, test } from 'vitest'

import { startReleaseServer } from '../../lab/releases/server.ts'
import { labRelease, usualRelease } from '../../lab/releases/versions.ts'
import { currentSuite, defaultSuite } from '../../lab/suites.ts'
import { readVersionOn } from '../support/releases.ts'
import { expectDone } from '../support/run-events.ts'
import { siteWith, typed } from './changed-hosts.ts'

test.runIf(currentSuite() !== defaultSuite)(
  'upgrade works between two releases that need no glibc',
  { timeout: 400_000 },
  async () => {
    const server = await startReleaseServer()
    onTestFinished(() => server.close())
    const nodes = ['node1', 'node2', 'node3'] as const
    const site = await siteWith(':', { nodes, version: usualRelease, binaries: { mirror: server.mirror } })
    await expectDone(site.run('up'))
    await typed('sudo etcdctl put a kept')
    await expectDone(site.run(['upgrade', labRelease['3.7'], '--yes'], { timeoutMs: 300_000 }))
    for (const host of nodes) expect(await readVersionOn(host), host).toBe(labRelease['3.7'])
    expect(await typed('sudo etcdctl get a --print-value-only')).toBe('kept\n')
  },
)
