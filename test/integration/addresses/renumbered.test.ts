import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { coded } from '../../facts.ts'
import { otherAddress, setAddresses } from '../../lab/addresses.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { startEtcdDeploy } from '../kill/started.ts'
import { expectHealthy } from '../support/cluster.ts'
import { footprints } from '../support/footprint.ts'
import { eventText, expectDone, expectProblem, problemText, problemsOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const ownAddress = (host: NodeName): string => labHost(host).address
const map = hosts.map((host) => `${otherAddress(host)}=${ownAddress(host)}`).join(',')

describe('changed addresses', () => {
  let site: Site

  beforeAll(async () => {
    await labReset([...hosts, 'node4'])
    site = await newSite({ nodes: hosts })
    await expectDone(site.run('up'))
    await hostOutput('node1', 'etcdctl put kept yes')
  })
  afterAll(() => site.remove())

  test("an address of a host without etcd: the message names the member's address, and no member is replaced", async () => {
    const { nodes } = site.inventory
    onTestFinished(() => site.edit({ nodes }))
    site.edit({ nodes: { ...nodes, node3: { address: labHost('node4').address } } })
    const members = await hostOutput('node1', 'etcdctl member list')
    const up = await site.run('up')
    expect(up.code, eventText(up)).toBe(3)
    expectProblem(up, coded('address-differs', 'node3'))
    expect(problemText(up)).toContain('correct the address')
    expect(problemsOf(up).map(({ code }) => code)).not.toContain('data-missing')
    const replace = await site.run(['member replace', 'node3', '--no-snapshot'])
    expect(replace.code, eventText(replace)).toBe(3)
    expect(problemText(replace)).toMatch(/it may serve there/)
    expect(await hostOutput('node1', 'etcdctl member list')).toBe(members)
  })

  test('of a stopped cluster: up names change-ip for the edited inventory and changes nothing', async () => {
    await expectDone(site.run(['stop', '--yes']))
    await renumber(otherAddress)
    editByHand(otherAddress)
    const before = await footprints(hosts)
    // known_hosts has no keys for these addresses yet.
    const up = await site.run(['up', '--accept-new-host-keys'])
    expect(up.code, eventText(up)).toBe(3)
    expectProblem(up, coded('address-differs', 'node1'))
    expect(problemText(up)).toContain('etcd-deploy change-ip')
    expect(await footprints(hosts)).toEqual(before)
    await expectDone(site.run(['change-ip', '--yes']))
    await expectIntact()
  })

  test('during a paused CA rotation: change-ip works, and the rotation can be completed', async () => {
    await expectDone(site.run(['rotate-certs', '--ca', '--no-snapshot']))
    await renumber(ownAddress)
    const moved = await site.run(['change-ip', '--map', map, '--yes'])
    expect(moved.code, eventText(moved)).toBe(0)
    expect(moved.stdout).toMatch(/rotate-certs --ca is still unfinished/)
    await expectDone(site.run(['rotate-certs', '--ca', '--continue', '--no-pause']))
    await expectIntact()
    // The command has edited the file, which `site` does not know.
    editByHand(ownAddress)
  })

  test('after another controller finished change-ip, the first one no longer reports it as unfinished', async () => {
    await Promise.all(hosts.map((host) => setAddresses(host, [labHost(host).address, otherAddress(host)])))
    const move = ['change-ip', 'node2', otherAddress('node2'), '--yes', '--no-snapshot']
    const controller = startEtcdDeploy([...move, '-i', site.file, '--json'], site.env)
    await controller.printed(/"type":"record-written"/)
    controller.signal('SIGKILL')
    await controller.ended
    const other = await newSite({ nodes: hosts, from: site })
    other.edit({ nodes: site.inventory.nodes })
    await expectDone(other.run(move))
    await expectDone(other.run(['change-ip', 'node2', labHost('node2').address, '--yes', '--no-snapshot']))
    // The current `pki/`, as the first controller would get it from the other by Git.
    site.edit({ tls: { pki: { dir: other.pki } } })
    const up = await site.run('up')
    expect(up.code, eventText(up)).toBe(0)
    const again = await site.run('change-ip')
    expect(again.code, eventText(again)).toBe(0)
    expect(again.stdout).toMatch(/no change-ip is unfinished/)
    other.remove()
  })

  async function renumber(to: typeof ownAddress): Promise<void> {
    await Promise.all(hosts.map((host) => setAddresses(host, [to(host)])))
  }

  function editByHand(to: typeof ownAddress): void {
    site.edit({ nodes: Object.fromEntries(hosts.map((host) => [host, { address: to(host) }])) })
  }

  async function expectIntact(): Promise<void> {
    await expectHealthy('node1')
    expect(await hostOutput('node2', 'etcdctl get kept --print-value-only')).toBe('yes\n')
    const up = await site.run('up')
    expect(up.code, eventText(up)).toBe(0)
  }
})
