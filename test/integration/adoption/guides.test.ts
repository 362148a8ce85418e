import { describe, expect, onTestFinished, test } from 'vitest'
import { hostOutput } from '../../lab/lab.ts'
import { oneRelease } from '../../lab/releases/prepare.ts'
import { foundSite } from './found-site.ts'
import { expectDone } from '../support/run-events.ts'
import { testAdoption } from './journey.ts'

/** Clusters that a person has set up by a guide. */
const kinds = [
  'guide',
  'guide-shared-certificate',
  'guide-lost-ca-key',
  'guide-http',
  'guide-config-file',
  'guide-auth',
  'guide-wal',
  'usr-local-etcd',
  'cfssl',
  'static-and-discovery',
  'k3s',
]

for (const kind of kinds)
  describe.each([kind])('%s', () => {
    testAdoption(kind, kind === 'k3s' ? ['node1'] : ['node1', 'node2', 'node3'])
  })

test(
  'without a download the running programs are copied, and a release replaces them later',
  { timeout: 400_000 },
  async () => {
    const site = await foundSite('guide', ['node1'])
    onTestFinished(() => site.remove())
    const tuned = '/etc/systemd/system/etcd.service.d'
    await hostOutput(
      'node1',
      `mkdir ${tuned}; cat >${tuned}/tuned.conf; systemctl daemon-reload; systemctl restart etcd`,
      '[Service]\nMemoryMax=1G\nEnvironment=GOGC=50\nLogsDirectory=etcd\nEnvironment=ETCD_LOG_OUTPUTS=/var/log/etcd/member.log\n',
    )
    const { answer } = await site.look()
    expect(answer?.members[0]?.tuning).toEqual(['Environment=GOGC=50', 'MemoryMax=1G'])
    const yes = ['--yes', '--allow-downtime']
    site.useBinaries({ file: 'missing.tar.gz' })
    expect((await site.run('adopt --convert', ...yes)).stdout).toMatch(/"error".*missing\.tar\.gz/)
    site.useBinaries()
    await expectDone(site.run('adopt --convert', ...yes))
    await expectDone(site.run('plan --detailed-exitcode'))
    await hostOutput('node1', 'test -s /var/log/etcd-main/member.log')
    expect((await site.run('adopt --revert', 'nobody')).stdout).toContain('--revert: the inventory has no node nobody')
    expect(site.inventory()).toMatch(/binaries: \{\s*"?installed/)
    site.useBinaries({ file: (await oneRelease(answer?.members[0]?.version ?? '')).tarball })
    await expectDone(site.run('up', ...yes))
    await expectDone(site.run('status'))
    site.useBinaries({ installed: '/opt/etcd-main/bin' })
    await expectDone(site.run('down --yes'))
    await hostOutput('node1', 'test -x /opt/etcd-main/bin/etcd')
  },
)
