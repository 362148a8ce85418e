import { describe, expect, test } from 'vitest'
import { hostOutput, onHost } from '../../lab/lab.ts'
import { testAdoption } from './journey.ts'
import { expectDone } from '../support/run-events.ts'

describe("Debian's package", () => {
  const site = testAdoption('debian', ['node1', 'node2', 'node3'])

  test('an upgrade leaves out the package, and would not touch the member', async () => {
    const member = 'systemctl show etcd-main -p MainPID'
    const before = await hostOutput('node1', member)
    const upgrade = site().found.later?.['apt upgrade']
    expect(await upgrade?.('node1')).toMatch(/kept back:\s+etcd-server/)
    await hostOutput('node1', 'apt-mark unhold etcd-server')
    expect(await upgrade?.('node1')).toMatch(/Setting up etcd-server/)
    expect(await hostOutput('node1', member)).toBe(before)
    expect((await onHost('node1', 'systemctl is-active etcd')).stdout).toBe('inactive\n')
  })

  test('apt refuses to purge the package, which would delete the data', async () => {
    const purge = site().found.later?.['apt purge']
    expect(await purge?.('node2')).toMatch(/Held packages were changed/)
    await expectDone(site().run('status'))
    await hostOutput('node2', 'apt-mark unhold etcd-server')
    await purge?.('node2')
    expect((await site().run('status')).stdout).toMatch(/deleted/)
  })
})

describe('the layout of RHEL 7, with one name for all members', () => {
  testAdoption('rpm', ['node1', 'node2', 'node3'])
})
