import { join } from 'node:path'

import { describe, expect, test } from 'vitest'

import { mustRun } from '../../lab/process.ts'
import { expectHealthy } from '../support/cluster.ts'
import { expectDone, problemText } from '../support/run-events.ts'
import { expectUnchanged, siteWith, typed } from './changed-hosts.ts'

describe("binaries: 'source'", { timeout: 900_000 }, () => {
  test('etcd is built once, and never by plan', async () => {
    const site = await siteWith(':', { binaries: 'source' })
    const goCache = (await mustRun('go', ['env', 'GOCACHE'])).trim()
    Object.assign(site.env, { XDG_CACHE_HOME: join(site.folder, 'cache'), GOCACHE: goCache })
    // With this setting, every build is refused.
    const withoutGo = { env: { GOSUMDB: 'off' } }
    await expectDone(site.run('plan', withoutGo))
    expect(problemText(await site.run('up', withoutGo))).toContain("Go's checksum database is turned off")
    await expectDone(site.run('up', { timeoutMs: 800_000 }))
    await expectHealthy('node1')
    expect(await typed('etcdutl version')).toContain(site.inventory.version)
    Object.assign(site.env, withoutGo.env)
    await expectUnchanged(site)
  })
})
