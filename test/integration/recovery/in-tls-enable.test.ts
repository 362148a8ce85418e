import { expect, onTestFinished, test } from 'vitest'

import { hostOutput, labHost, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { auth, firstPassword, runWith } from '../login/passwords.ts'
import { eventText } from '../support/run-events.ts'
import { newSite } from '../support/site.ts'
import { untilHealthy } from '../support/until-healthy.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']

test('a cluster that is recovered in the pause of tls enable keeps http', { timeout: 300_000 }, async () => {
  await labReset(hosts)
  const site = await newSite({ nodes: hosts, tls: { mode: 'off' }, auth })
  onTestFinished(() => site.remove())
  const url = `http://${labHost('node2').address}:2379`
  const overHttp = () => onHost('node1', `/opt/etcd/bin/etcdctl --endpoints ${url} --dial-timeout 2s get kept`)
  await runWith(site, firstPassword, ['up'])
  await hostOutput('node1', 'etcdctl put kept yes')
  await runWith(site, undefined, ['tls enable', '--yes', '--no-snapshot'])
  for (const host of hosts.slice(1)) await hostOutput(host, 'systemctl stop etcd && rm -r /var/lib/etcd/member')
  // The log needs no login.
  const lastChange = "journalctl -u etcd -o cat | grep -oE '(lost|elected|changed) leader' | tail -n 1"
  await untilHealthy(async () => (await hostOutput('node1', lastChange)) === 'lost leader\n')

  const recovery = await runWith(site, firstPassword, ['recover', '--yes'])
  expect(eventText(recovery)).toContain('tls enable is still unfinished')
  expect(eventText(recovery)).toMatch(/reached only node2, node3[^]*writes that node2, node3 acknowledged/)
  expect(await hostOutput('node2', 'etcdctl get kept --print-value-only')).toBe('yes\n')
  // Only a member that has accepted the connection asks for a login.
  expect((await overHttp()).stderr).toContain('user name is empty')

  await runWith(site, undefined, ['tls enable', '--continue', '--yes'])
  expect((await overHttp()).stderr).toContain('deadline exceeded')
  await runWith(site, undefined, ['status'])
})
