import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import type { PlanJson } from '#features/cluster/plan-text.ts'
import { canBuildGoClient } from '../../go-client/client.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { buildReleasedProgram, hasReleasedCommits, releases } from '../../instruments/released-program.ts'
import { debianMissing } from '../../lab/debian.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { members, readSettingsFor } from '../clients/programs.ts'
import { loadClients } from '../support/cluster.ts'
import { copyKeys, membersAdmitting } from '../support/copied-keys.ts'
import { damage, writeRightValue } from '../support/damage.ts'
import { expectStillLeads } from '../support/patroni.ts'
import { expectNoLoss, installPair, instances, pairDelivery, pairHosts, startPair } from '../support/postgres-pair.ts'
import { allProtections, runningProtections } from '../support/protections.ts'
import { eventText, expectDone, notesOf, problemsOf, stoppedMembers, summaryOf } from '../support/run-events.ts'
import { newSite, type Site, type SiteOptions } from '../support/site.ts'
import { startGo } from '../support/start-go.ts'

describe.runIf(await hasReleasedCommits())('a cluster of 1.4.0', { timeout: 900_000 }, () => {
  let released: string

  beforeAll(async () => void (released = await buildReleasedProgram(releases['1.4.0'])))
  afterAll(async () => void (await labReset(pairHosts)))

  async function oldCluster(options: SiteOptions): Promise<Site> {
    await labReset([...options.nodes])
    const site = await newSite(options)
    onTestFinished(() => site.remove())
    await expectDone(site.run('up', { program: released }))
    return site
  }

  test.runIf(debianMissing() === undefined && canBuildGoClient)(
    'gets all defaults by one up, and its clients lose nothing',
    async () => {
      await installPair()
      const tls = { clients: { patroni: { cn: 'patroni', deliver: pairDelivery } } }
      const site = await oldCluster({ nodes: members, tls })
      await startPair(await readSettingsFor(site, 'patroni'))
      const goClient = await startGo(site)
      expect((await site.run('status')).code).toBe(4)
      const plan = JSON.parse(
        (await site.run('plan')).stdout.split('\n').find((line) => line.includes('"type":"plan"')) ?? '',
      ) as PlanJson
      expect(
        plan.waves
          .flat()
          .flatMap(({ takesDown }) => takesDown ?? [])
          .toSorted(),
      ).toEqual(members)

      const recorder = await startRecorder({ ...(await loadClients(site)), writers: 2, rate: 0.1 })
      onTestFinished(() => recorder.abandon())
      const up = await site.run('up', { timeoutMs: 400_000 })
      expect(up.code, eventText(up)).toBe(0)
      expectUnharmed(await recorder.stop())
      expect(stoppedMembers(up).toSorted()).toEqual(members)
      expect(eventText(up)).toMatch(/"id":"hash node[^]*snapshot saved[^]*"takesDown"/)
      await expectNoLoss()
      await expectStillLeads(instances.db1)
      expect(goClient.events.filter(({ what }) => what === 'lease lost' || what === 'cancelled')).toEqual([])

      for (const host of members) expect(await runningProtections(host), host).toEqual(allProtections)
      expect(await hostOutput('node1', 'ls /var/backups/etcd/*/')).toContain('.db')
      const delivered = new X509Certificate(
        await hostOutput(instances.db1, `cat ${pairDelivery.directory}/patroni.crt`),
      )
      expect(delivered.validToDate.getTime()).toBeGreaterThan(Date.now() + 9 * 365 * 86_400_000)
      await expectDone(site.run('status'))
      expect(summaryOf(await site.run('up')).changed).toEqual([])
    },
  )

  test('gets no protection from another command, and none while a member differs', async () => {
    const site = await oldCluster({ nodes: members })
    await writeRightValue()
    await damage('node3')
    const refused = await site.run('up')
    expect([refused.code, stoppedMembers(refused)], eventText(refused)).toEqual([3, []])
    await expectDone(site.run('member replace node3'))
    expect(await runningProtections('node3')).toEqual([])

    const up = await site.run('up')
    const [, snapshot = ''] = /snapshot saved: (\S+)/.exec(notesOf(up)) ?? []
    expect(readFileSync(snapshot).includes('damaged')).toBe(true)
    expect(await runningProtections('node3')).toEqual(allProtections)
  })

  test('with two members, only the restart waits for --allow-downtime', async () => {
    const two: NodeName[] = ['node1', 'node2']
    const site = await oldCluster({ nodes: two })
    const { admin } = await copyKeys('node1')
    expect(await membersAdmitting(two, 2379, admin)).toEqual(two)
    const waiting = await site.run(['up', '--yes'])
    expect([waiting.code, stoppedMembers(waiting)], eventText(waiting)).toEqual([4, []])
    expect(problemsOf(waiting)).toMatchObject([{ code: 'protections-pending' }])
    // Each host has got an admin key of its own, without a restart.
    expect(await membersAdmitting(two, 2379, admin)).toEqual([])
    expect((await copyKeys('node1')).admin.key).not.toBe((await copyKeys('node2')).admin.key)
    expect(await hostOutput('node2', 'systemctl is-enabled etcd-backup.timer')).toBe('enabled\n')
    await expectDone(site.run(['up', '--allow-downtime']))
    for (const host of two) expect(await runningProtections(host), host).toEqual(allProtections)
    await expectDone(site.run('status'))
  })
})

/** Starts a client with leases, locks and watches, and waits until its requests are answered. */
