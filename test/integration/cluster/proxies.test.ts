import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { expectHealthy } from '../support/cluster.ts'
import { newCluster } from '../support/new-cluster.ts'
import type { Site } from '../support/site.ts'
import { expectDone } from '../support/run-events.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

describe('hosts with a proxy for all services', () => {
  beforeAll(async () => {
    site = await newCluster(hosts)
  })

  afterAll(async () => {
    site.remove()
    await labReset(hosts)
  })

  test('members and etcdctl do not use it', { timeout: 180_000 }, async () => {
    // Nothing listens at the address of this proxy, so a member that used it would not reach its peers.
    const proxy = `http://${labHost('node1').address}:3128`
    const variables = `HTTP_PROXY=${proxy} HTTPS_PROXY=${proxy} https_proxy=${proxy}`
    const files = {
      '/etc/systemd/system.conf.d/proxy.conf': `[Manager]\nDefaultEnvironment=${variables}\n`,
      '/etc/systemd/system/service.d/proxy.conf': `[Service]\nEnvironment=${variables}\n`,
    }
    const write = Object.entries(files).map(
      ([path, text]) => `mkdir -p "$(dirname ${path})"; printf '%s' '${text}' >${path}`,
    )
    await Promise.all(hosts.map((host) => hostOutput(host, `${write.join('; ')}; systemctl daemon-reexec`)))
    await expectDone(site.run('restart'))

    const environment = `tr '\\0' '\\n' <"/proc/$(systemctl show etcd -p MainPID --value)/environ"`
    for (const host of hosts) expect(await hostOutput(host, `${environment} | grep -i _proxy || :`)).toBe('')
    await expectHealthy('node1')
    await hostOutput('node2', `export ${variables}; timeout 20 etcdctl endpoint health --cluster`)
    const status = await site.run('status')
    expect(status.code, status.stdout).toBe(0)
  })
})
