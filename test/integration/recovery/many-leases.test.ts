import { join } from 'node:path'

import pLimit from 'p-limit'
import { expect, test } from 'vitest'

import type { KvClient } from '#etcd/kv/client.ts'
import type { Write } from '#etcd/kv/model.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { directClient } from '../keys/client.ts'
import { postponeTimer } from '../support/backups.ts'
import { expectEqualVoters, makeLarge } from '../support/large-database.ts'
import { readDataOn, expectEnd } from '../support/restores.ts'
import { eventText, expectDone, expectOneLock, summaryOf } from '../support/run-events.ts'
import { deployClusterOn, long, three } from './lost-quorum.ts'

// Service registries keep one lease for each instance.

const count = Number(process.env['LEASES'] ?? 12_000)
const large = 36

test('a restore needs no command for each lease, from a file or from a backup on a host', long, async () => {
  const site = await deployClusterOn(three, { backup: { every: '90d' } })
  await postponeTimer()
  await makeLarge(site, large)
  const kv = await directClient(site)
  await register(kv).finally(() => kv.close())
  const file = join(site.folder, 'leases.db')
  await expectDone(site.run(['snapshot save', file]))
  await expectDone(site.run('backup now'))

  for (const source of ['--latest', file]) {
    const restore = site.run(['snapshot restore', '--replace', source, '--yes', '--no-snapshot'], {
      timeoutMs: 300_000,
    })
    const run = await expectEnd(restore, 0, new RegExp(`still has them: ${count / 2} keys in /instances/"`))
    expect(eventText(run)).not.toMatch(/locks-lost|locks-not-read/)
    expect(mostCommands(run)).toBeLessThan(130)
    expectOneLock(run)
    expect(await readDataOn('node3')).toMatchObject({ keys: large + count })
    await expectEqualVoters(three)
  }
})

/** Grants the leases between the writes, which scatters their pages. Every second one is short. */
async function register(kv: KvClient): Promise<void> {
  const limit = pLimit(100)
  for (let first = 1; first <= count; first += 100) {
    const ids = Array.from({ length: 100 }, (_, index) => BigInt(first + index))
    await limit.map(ids, (id) => kv.grantLease(id, id % 2n === 0n ? 300 : 3600))
    const writes = ids.map((lease): Write => ({ type: 'put', key: Buffer.from(`/instances/${lease}`), value, lease }))
    await kv.txn({ writes })
  }
}

const value = Buffer.alloc(400)

function mostCommands(run: Run): number {
  return Math.max(...Object.values(summaryOf(run).commands))
}
