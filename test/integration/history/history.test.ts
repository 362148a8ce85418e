import { hostname } from 'node:os'

import { expect, onTestFinished, test } from 'vitest'

import type { HistoryJson } from '#features/history/command.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone } from '../support/run-events.ts'

test('the hosts keep who changed the cluster, also of killed runs and after down', async () => {
  const hosts: NodeName[] = ['node1', 'node2']
  const site = await newCluster(hosts, { user: 'ops', tls: { mode: 'off' } })
  onTestFinished(() => site.remove())
  const history = async (): Promise<HistoryJson> => JSON.parse((await site.run('history')).stdout) as HistoryJson
  const results = async (): Promise<string[]> =>
    (await history()).entries.map(({ command, result }) => `${command}: ${result}`)

  await expectDone(site.run('up'))
  expect((await site.run('restart')).code).toBe(3)
  expect(await results()).toEqual(['up: done'])

  const killed = await site.run(['restart', '--allow-downtime'], { killAt: 3 })
  expect(killed.signal).toBe('SIGKILL')
  await expect.poll(results, { timeout: 20_000 }).toEqual(['up: done', 'restart --allow-downtime: interrupted'])
  await expectDone(site.run('up'))

  const failing = ['--rolling', '--allow-downtime', '--yes', '--', 'sh', '-c', 'exit 7', 'hunter2']
  expect((await site.run(['exec', ...failing])).code).not.toBe(0)
  expect((await results()).at(-1)).toBe('exec --rolling …: failed')
  expect(await hostOutput('node1', 'cat /var/log/etcd-deploy/*')).not.toContain('hunter2')

  await hostOutput('node1', 'rm -r /var/log/etcd-deploy')
  await expectDone(site.run(['down', '--yes'], { env: { GITHUB_ACTOR: 'ana' } }))
  const { entries } = await history()
  expect(entries[0]).toMatchObject({ command: 'up', controller: hostname() })
  expect(entries.at(-1)).toMatchObject({ command: 'down', administrator: 'ana', result: 'done' })
})
