import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import { describe, expect, test } from 'vitest'

import { root } from '../../docs/pages.ts'
import { hostOutput } from '../../lab/lab.ts'
import { installPackages } from '../clients/programs.ts'
import { expectDone } from '../support/run-events.ts'
import { siteWith, typed } from './changed-hosts.ts'

describe('practices of guides', () => {
  test('etcd writes, rotates and compresses its log file', async () => {
    const settings = {
      'log-outputs': ['stderr', '/var/log/etcd/etcd.log'],
      'enable-log-rotation': true,
      'log-rotation-config-json': '{"maxsize": 1, "maxbackups": 5, "compress": true}',
    }
    const site = await siteWith(':', { settings })
    await expectDone(site.run('up'))
    await hostOutput('node1', 'truncate -s 1M /var/log/etcd/etcd.log')
    await expectDone(site.run(['restart', '--allow-downtime']))
    await expect
      .poll(() => hostOutput('node1', 'ls /var/log/etcd'), { timeout: 20_000, interval: 500 })
      .toMatch(/^etcd-\S+\.log\.gz\netcd\.log\n$/)
    expect(await hostOutput('node1', 'zcat /var/log/etcd/*.gz | grep -a ready')).toContain('ready to serve')
  })

  test("a client needs no CA file if the CA is in the system's trust store", async () => {
    const site = await siteWith(':', { tls: { mode: 'server' } })
    await installPackages('node1', ['ca-certificates'])
    await expectDone(site.run('up'))
    const put = '/opt/etcd/bin/etcdctl --endpoints https://127.0.0.1:2379 put a b'
    await expect(typed(put)).rejects.toThrow('unknown authority')
    const page = readFileSync(join(root, 'docs/certificates.md'), 'utf8')
    await hostOutput('node1', `cd /etc/etcd-admin && ${/`([^`]*update-ca-certificates)`/.exec(page)?.[1]}`)
    expect(await typed(put)).toBe('OK\n')
  })
})
