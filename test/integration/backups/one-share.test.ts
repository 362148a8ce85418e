import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import type { BackupsJson } from '#features/backups/list.ts'
import type { ClusterStatus } from '#features/status/model.ts'
import { hostOutput, killHost, labReset, type NodeName } from '../../lab/lab.ts'
import { expectSaved, listedBackups, postponeTimer, putKeys, runUnit } from '../support/backups.ts'
import { expectDone, notesOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const share = '/srv/nas'
const long = { timeout: 300_000 }

describe('hosts that back up to one share', () => {
  let site: Site
  let folder: string

  beforeAll(async () => {
    await labReset(hosts, { share })
    const keep = { last: 2, daily: 0, weekly: 0 }
    const copyWith = ['sh', '-c', 'sleep 1; cp -r "$0"/. /mnt/', '{directory}']
    site = await newSite({ nodes: hosts, backup: { directory: `${share}/etcd`, keep, journal: '1m', copyWith } })
    await expectDone(site.run('up'))
    await Promise.all(hosts.map((host) => postponeTimer(host)))
    const stop = 'systemctl stop etcd-backup-journal.timer etcd-backup-backlog.timer'
    await Promise.all(hosts.map((host) => hostOutput(host, stop)))
    await hostOutput('node1', putKeys(1, 20))
  }, 200_000)
  afterAll(() => site.remove())

  const writers = async (): Promise<string[]> =>
    (await listedBackups(site)).map(({ host, name }) => `${name.replace(/.*Z-/, '')} on ${host}`).toSorted()

  const saveJournals = async (): Promise<void> => {
    for (const { result, journal } of await Promise.all(hosts.map((host) => runUnit(host, 'etcd-backup-journal'))))
      expect(result, journal).toBe('success')
  }

  test('each keep their own backups, which are listed once', long, async () => {
    for (const host of hosts) await expectSaved(host)
    folder = (await hostOutput('node1', `echo ${share}/etcd/*`)).trim()
    for (const _ of [1, 2]) await Promise.all([expectSaved('node1'), expectSaved('node2')])
    expect(await writers()).toEqual([1, 1, 2, 2, 3].map((number) => `node${number} on node${number}`))
  })

  test('leave the unfinished backup of another host alone, and let those of a former node expire', long, async () => {
    const unfinished = `${folder}/.2030-01-01T00-00-00Z-node2.part.part ${folder}/2030-01-01T00-00-00Z-node2.info`
    await hostOutput(
      'node1',
      `touch ${unfinished}; old=$(ls ${folder}/*-node3.db)
      for ending in db info; do cp \${old%.db}.$ending ${folder}/2020-01-01T00-00-00Z-former.$ending; done`,
    )
    expect(await writers()).toContain('former on node1')
    await expectSaved('node1')
    await hostOutput('node1', `ls ${unfinished}`)
    expect(await writers()).not.toContain('former on node1')
    await expectSaved('node2')
    expect(await hostOutput('node1', `ls -A ${folder}`)).not.toContain('2030')
  })

  test('save their journals at the same moment, also beside the notes of an earlier release', long, async () => {
    await hostOutput(
      'node1',
      `rm -rf ${folder}/journal/.host-*; mkdir -p ${folder}/journal; touch ${folder}/journal/all-copied`,
    )
    for (const round of [1, 2, 3]) {
      await hostOutput('node1', putKeys(20 * round + 1, 20 * round + 20))
      await saveJournals()
    }
    for (const host of hosts) {
      expect(await hostOutput(host, `ls ${folder}/journal | grep -e -${host}.journal`)).toMatch(/^\w+-\d+-5-/m)
      expect(await hostOutput(host, 'ls /mnt | sed "s/.*-node/node/; s/[.].*//" | sort -u')).toBe(`${host}\n`)
      expect((await runUnit(host, 'etcd-backup-test')).result).toBe('success')
    }
    const { stdout } = await site.run('status')
    expect(JSON.parse(stdout) as ClusterStatus, stdout).toMatchObject({
      exitCode: 0,
      journal: { revision: 5, lags: false, copyLags: false, gap: null },
    })
  })

  test('restore the backups and the journal that only a lost host has saved', long, async () => {
    await hostOutput('node1', putKeys(81, 90))
    await expectSaved('node3')
    await hostOutput('node1', putKeys(91, 100))
    expect((await runUnit('node3', 'etcd-backup-journal')).result).toBe('success')
    await killHost('node3')
    const { backups, spans } = JSON.parse((await site.run('backup list')).stdout) as BackupsJson
    expect(backups[0]).toMatchObject({ name: expect.stringMatching(/-node3$/), host: 'node1', revision: 6 })
    expect(new Set(backups.map(({ name }) => name)).size).toBe(backups.length)
    expect(spans?.[0]).toMatchObject({ toRevision: 7 })
    const tested = await site.run(['snapshot test', '--revision', '7'])
    expect(tested.code, tested.stdout).toBe(0)
    expect(notesOf(tested)).toContain('100 keys, revision 7')
  })
})
