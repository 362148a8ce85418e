import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { newCluster } from '../support/new-cluster.ts'
import type { Site } from '../support/site.ts'
import { eventsOf, expectDone, summaryOf, stoppedMembers, problemText } from '../support/run-events.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

describe('a newer etcd-deploy with a changed unit', () => {
  beforeAll(async () => {
    site = await newCluster(hosts)
    // The first release installed another unit, and did not record which version wrote the files.
    await onAll(
      "sed -i '/^Environment=/d; /^UnsetEnvironment=/d' /etc/systemd/system/etcd.service; " +
        "sed -i '/^UNIT_CHECKSUM=/d; /^# Written by/d' /etc/etcd/etcd.env; " +
        'systemctl daemon-reload; systemctl restart etcd',
    )
  })

  afterAll(async () => {
    site.remove()
    await labReset(hosts)
  })

  test('up installs the unit without a restart, and plan and status name the members that still use the previous one', async () => {
    const before = await processes()
    const up = await site.run('up')
    expect(up.code, up.stdout).toBe(0)
    expect(summaryOf(up)).toMatchObject({ changed: expect.arrayContaining(hosts), restarted: [] })
    expect(await processes()).toEqual(before)
    expect(await onAll('grep -c ^UnsetEnvironment= /etc/systemd/system/etcd.service')).toEqual(['1', '1', '1'])

    const plan = await site.run('plan --detailed-exitcode')
    expect(plan.code, plan.stdout).toBe(0)
    expect(eventsOf(plan, 'warning')).toMatchObject([
      { host: hosts.join(', '), message: expect.stringContaining('previous unit') },
    ])
    const status = await site.run('status')
    expect(status.code, status.stdout).toBe(0)
    expect(status.stdout).toContain('previous unit')
    expect(summaryOf(await site.run('up')).changed).toEqual([])
  })

  test('a change of service.dropIn restarts the members, which then use the installed unit', async () => {
    site.edit({ service: { dropIn: ['CPUWeight=500'] } })
    expect(stoppedMembers(await site.run('up')).toSorted()).toEqual(hosts)
    expect(eventsOf(await site.run('plan'), 'warning')).toEqual([])
  })

  test('an older etcd-deploy asks before it replaces files of a newer one', async () => {
    await hostOutput(
      'node2',
      "sed -i 's/^# Written by .*/# Written by etcd-deploy 9.1.0, revision 999./' /etc/etcd/etcd.env",
    )
    const refused = await site.run('up')
    expect(refused.code, refused.stdout).toBe(3)
    expect(problemText(refused)).toMatch(/node2: .* 9\.1\.0 \(revision 999\); this is \d+\.\d+\.\d+[^]*--yes/)
    expect(await hostOutput('node2', 'grep -c 9.1.0 /etc/etcd/etcd.env')).toBe('1\n')
    // A timer still renews certificates.
    await expectDone(site.run('rotate-certs'))
    await expectDone(site.run('up --yes'))
    await expectDone(site.run('up'))
  })
})

function processes(): Promise<string[]> {
  return onAll('systemctl show etcd -p MainPID')
}

async function onAll(command: string): Promise<string[]> {
  const outputs = await Promise.all(hosts.map((host) => hostOutput(host, command)))
  return outputs.map((output) => output.trim())
}
