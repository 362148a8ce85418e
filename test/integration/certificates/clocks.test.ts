import { existsSync } from 'node:fs'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { coded } from '../../facts.ts'
import { labReset, type NodeName } from '../../lab/lab.ts'
import { expectHealthy } from '../support/cluster.ts'
import { expectDone, expectProblem } from '../support/run-events.ts'
import { differing, servedSerials } from '../support/served-certificates.ts'
import { newSite, type Site } from '../support/site.ts'
import { openSiteStore } from '../support/store.ts'

/** The library of Debian's package libfaketime sets the clock of a single process. */
const library = '/usr/lib/x86_64-linux-gnu/faketime/libfaketime.so.1'
const hosts: NodeName[] = ['node1']
const at = (time: string) => ({ env: { LD_PRELOAD: library, FAKETIME: time } })

describe.runIf(existsSync(library))('a wrong clock of the controller', () => {
  let site: Site

  beforeAll(async () => {
    await labReset(hosts)
    site = await newSite({ nodes: hosts })
  })

  afterAll(() => site.remove())

  test('of 400 days: the first up refuses to create a CA', async () => {
    const run = await site.run('up', at('-400d'))
    expect(run.code, run.stdout).toBe(3)
    expectProblem(run, coded('controller-clock-wrong', '400 days', 'behind', 'node1'))
    expect(existsSync(site.pki)).toBe(false)
    await expectDone(site.run('up'))
  })

  test.each(['-400d', '+400d'])('of %s: rotate-certs refuses to issue certificates', async (time) => {
    const [before, { revision }] = [await servedSerials(hosts), await openSiteStore(site)]
    for (const command of [['rotate-certs'], ['rotate-certs', '--ca', '--allow-downtime']]) {
      const run = await site.run(command, at(time))
      expect(run.code, run.stdout).toBe(3)
      expectProblem(run, coded('controller-clock-wrong', '400 days', 'node1'))
    }
    expect((await openSiteStore(site)).revision).toBe(revision)
    expect(differing(before, await servedSerials(hosts))).toEqual([])
  })

  test('of 400 days: --abort of a CA rotation works, because it needs no new certificate', async () => {
    await expectDone(site.run(['rotate-certs', '--ca', '--no-snapshot', '--allow-downtime']))
    await expectDone(site.run(['rotate-certs', '--ca', '--abort', '--allow-downtime'], at('-400d')))
    expect((await openSiteStore(site)).trusted).toEqual([1])
  })

  test.each(['-2d', '+2d'])("of %s: new certificates are valid from now, by the host's clock", async (time) => {
    await expectDone(site.run('rotate-certs', at(time)))
    const store = await openSiteStore(site)
    for (const host of hosts) {
      const { notBefore, notAfter } = store.leaf(host, 'server')?.certificate ?? store.ca()
      expect(notBefore.getTime()).toBeLessThan(Date.now())
      expect((notAfter.getTime() - Date.now()) / 86_400_000).toBeCloseTo(3650, 0)
    }
    await expectHealthy('node1')
  })
})
