import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { debianMissing } from '../../lab/debian.ts'
import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { newCluster } from '../support/new-cluster.ts'
import {
  configurePair,
  expectNoLoss,
  expectReplicates,
  installPair,
  instances,
  pairDelivery,
  pairHosts,
  primaries,
  startPair,
  type Instance,
} from '../support/postgres-pair.ts'
import { eventsOf, eventText, notesOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { openSiteStore } from '../support/store.ts'
import { members, readSettingsFor } from './programs.ts'
import { addSecondAddresses, clientStatus, clientWarnings } from './verdicts.ts'

const both = pairHosts.map((host) => `${labHost(host).address} (patroni)`)
let site: Site
let map: { there: string; back: string }

describe.runIf(debianMissing() === undefined)('two instances of PostgreSQL under Patroni', { timeout: 600_000 }, () => {
  beforeAll(async () => {
    await installPair()
    site = await newCluster(members, { tls: { mode: 'off' } })
  }, 900_000)

  afterAll(async () => {
    site.remove()
    await labReset([...members, ...pairHosts])
  })

  test('tls enable names Patroni until its restart, and no row is lost', async () => {
    await startPair(await readSettingsFor(site, 'patroni'))
    site.edit({ tls: { mode: 'mutual', clients: { patroni: { cn: 'patroni', deliver: pairDelivery } } } })
    const paused = await run('tls enable', '--no-snapshot')
    expect(notesOf(paused)).toContain('Patroni needs a restart')
    const list = await hostOutput('node1', 'etcdctl member list; etcdctl endpoint health --cluster')
    expect(list).toContain(`http://${labHost('node1').address}:2379,https://${labHost('node1').address}:2379`)
    await expectNoLoss()
    expect(await hostOutput(instances.db1, 'journalctl -u patroni -o cat')).not.toMatch(/demot/i)
    const behind = /not reconnected since.*/.exec(notesOf(await run('tls enable')))?.[0]
    for (const client of both) expect(behind).toContain(client)

    await restartWithNewSettings()
    expect(notesOf(await run('tls enable'))).not.toContain('not reconnected')
    expect(clientWarnings(await run('tls enable', '--continue'))).toBe('')
    await expectNoLoss()
  })

  test('a CA rotation needs no pause and no restart', async () => {
    const onBoth = (script: string) => Promise.all(pairHosts.map((host) => hostOutput(host, script)))
    const pid = 'systemctl show patroni -p MainPID'
    const demotions = 'journalctl -u patroni -o cat | grep -ci demot || :'
    const state = async () => [await primaries(), await onBoth(`${pid}; ${demotions}`)]
    const before = await state()
    const rotated = await run('rotate-certs', '--ca', '--no-snapshot')
    expect(clientWarnings(rotated)).toBe('')
    expect((await openSiteStore(site)).trusted).toEqual([2])
    // Patroni must renew its lock with the new files.
    const journal = async () => (await onBoth('journalctl -u patroni -o cat')).join('')
    const renewals = async () => (await journal()).split('the leader with the lock').length
    await expect.poll(renewals, { timeout: 120_000, interval: 1000 }).toBeGreaterThan(await renewals())
    await expectNoLoss()
    expect(await state()).toEqual(before)
  })

  test('change-ip --keep-old serves both addresses until Patroni has moved', async () => {
    map = await addSecondAddresses()
    const paused = await run('change-ip', '--map', map.there, '--keep-old', '--no-snapshot')
    expect(eventsOf(paused, 'pause')).toHaveLength(1)
    expect(clientWarnings(paused)).toBe('')
    expect(notesOf(paused)).toMatch(/Patroni needs a restart[^]*change-ip --continue/)
    await expectNoLoss()

    await restartWithNewSettings()
    expect(notesOf(await run('change-ip'))).not.toContain('still at an old endpoint')
    expect(clientWarnings(await run('change-ip', '--continue'))).toBe('')
    await expectNoLoss()
    expect(await clientStatus(site)).toEqual({ code: 0, warnings: '' })
  })

  test('without --keep-old, the command and status name Patroni until it is back', async () => {
    // Patroni would otherwise follow the member list, if it happens to read that between two restarts.
    for (const host of pairHosts) await hostOutput(host, 'systemctl kill --kill-who=main --signal=STOP patroni')
    const warnings = clientWarnings(await run('change-ip', '--map', map.back, '--no-snapshot'))
    const status = await clientStatus(site)
    for (const host of pairHosts) await hostOutput(host, 'systemctl kill --kill-who=main --signal=CONT patroni')
    expect(warnings).toMatch(/^client-at-risk: .*Patroni needs a restart.*--keep-old.*\nclient-missing: /)
    for (const client of both) {
      expect(warnings.split('\n')).toEqual([expect.stringContaining(client), expect.stringContaining(client)])
      expect(status.warnings).toContain(client)
    }

    await configurePair(await readSettingsFor(site, 'patroni'))
    await Promise.all(pairHosts.map((host) => hostOutput(host, 'systemctl restart patroni')))
    await expect.poll(() => clientStatus(site), { timeout: 90_000, interval: 2000 }).toEqual({ code: 0, warnings: '' })
  })
})

async function run(...words: string[]): ReturnType<Site['run']> {
  const ended = await site.run([...words, '--yes'], { timeoutMs: 400_000 })
  expect(ended.code, eventText(ended)).toBe(0)
  return ended
}

/** Restarts the replica first, so that it has all rows if it takes over. */
async function restartWithNewSettings(): Promise<void> {
  await configurePair(await readSettingsFor(site, 'patroni'))
  const [primary = 'db1'] = await primaries()
  const replica: Instance = primary === 'db1' ? 'db2' : 'db1'
  for (const name of [replica, primary]) {
    await hostOutput(instances[name], 'systemctl restart patroni')
    await expectNoLoss()
    await expectReplicates((await primaries())[0] ?? primary)
  }
}
