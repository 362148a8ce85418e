import { setTimeout as sleep } from 'node:timers/promises'

import { afterAll, expect, test } from 'vitest'

import { createPki } from '#pki/open.ts'
import { hostOutput, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { expectHealthy } from '../support/cluster.ts'
import { expectReported, eventsOf, expectDone, summaryOf, problemText } from '../support/run-events.ts'
import { servedSerials, startTimes } from '../support/served-certificates.ts'
import { installShortLived } from '../support/short-lived.ts'
import { newSite, type Site } from '../support/site.ts'
import { openSiteStore } from '../support/store.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const dayMs = 86_400_000
const yearMs = 365 * dayMs
const sites: Site[] = []
let site: Site

afterAll(() => {
  for (const each of sites) each.remove()
})

test.each(['the quorum is lost', 'open connections still work'] as const)(
  'the CA has expired too, and %s: rotate-certs names --ca, which restores the cluster',
  async (and) => {
    await labReset(hosts)
    site = await newSite({ nodes: hosts })
    sites.push(site)
    // This CA is valid for a year, which is almost over.
    const end = Date.now() + 45_000
    const tls = { key: 'ecdsa-p256', subject: {}, caYears: 1, leafDays: 365 } as const
    const store = await createPki(site.pki, 'test', tls, yearBefore(end))
    expect((await site.run('up')).code).toBe(0)
    await hostOutput('node1', 'etcdctl put kept through-it-all')
    const expiry = store.ca().notAfter.getTime()
    if (and === 'the quorum is lost') await expiredAndRestarted(expiry)
    else await sleep(expiry - Date.now() + 1000)

    const leaves = await site.run('rotate-certs')
    expect(leaves.code, leaves.stdout).not.toBe(0)
    expect(problemText(leaves)).toMatch(/expired[^]*rotate-certs --ca/)
    expectReported('the CA has expired', leaves)
    const command = ['rotate-certs', '--ca', '--no-pause']
    if (and !== 'the quorum is lost') {
      const refused = await site.run(command)
      expect(refused.code, refused.stdout).toBe(3)
      expect(problemText(refused)).toMatch(/restart all members at once\?[^]*--allow-downtime/)
    }
    const run = await site.run(and === 'the quorum is lost' ? command : [...command, '--allow-downtime'])
    expect(run.code, run.stdout).toBe(0)
    expect(eventsOf(run, 'warning').map(({ message }) => message)).toContainEqual(
      expect.stringMatching(/no snapshot was taken/),
    )
    const after = await openSiteStore(site)
    expect(after.trusted).toEqual([after.generation])
    expect(after.ca().notAfter.getTime()).toBeGreaterThan(Date.now() + yearMs)
    await expectBack()
  },
)

test('rotate-certs restores a cluster that lost its quorum because all certificates expired', async () => {
  const expiry = await installShortLived(site, 25)
  await expiredAndRestarted(expiry)
  const started = await startTimes(hosts)
  await expectDone(site.run('rotate-certs'))
  expect(await startTimes(hosts)).toEqual(started)
  await expectBack()
})

/** Restarts the members, because their open connections would outlive the certificates. */
async function expiredAndRestarted(expiryMs: number): Promise<void> {
  await sleep(expiryMs - Date.now() + 1000)
  // A leader needs 7 s to stop if it cannot hand over. The start does not end, as no member reaches the others.
  const restart = `systemctl stop etcd && systemctl start --no-block etcd &&
    timeout 30 sh -c 'until ss -Hltn | grep -q :2380; do sleep 0.1; done'`
  await Promise.all(hosts.map((host) => hostOutput(host, restart)))
  const answers = await Promise.all(hosts.map((host) => onHost(host, 'etcdctl --command-timeout=2s endpoint health')))
  expect(answers.map(({ code }) => code)).not.toContain(0)
}

async function expectBack(): Promise<void> {
  await expectHealthy('node3')
  expect(await hostOutput('node3', 'etcdctl get kept')).toBe('kept\nthrough-it-all\n')
  expect(new Set(Object.values(await servedSerials(hosts))).size).toBe(2 * hosts.length)
  const up = await site.run('up')
  expect(up.code, up.stdout).toBe(0)
  expect(summaryOf(up)).toMatchObject({ changed: [], restarted: [] })
}

function yearBefore(endMs: number): Date {
  const date = new Date(endMs)
  date.setUTCFullYear(date.getUTCFullYear() - 1)
  return date
}
