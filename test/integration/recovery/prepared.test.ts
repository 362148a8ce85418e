import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { etcdApi } from '../../instruments/etcd-api.ts'
import { onTerminal } from '../../instruments/on-terminal.ts'
import { buildReleasedProgram, hasReleasedCommits, releases } from '../../instruments/released-program.ts'
import { program } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, pauseHost, unpauseHost, type NodeName } from '../../lab/lab.ts'
import { loadClients } from '../support/cluster.ts'
import { expectEqualVoters, makeLarge } from '../support/large-database.ts'
import { nodesInFile, untilLeaderless } from '../support/lost-hosts.ts'
import { expectEnd, runHeld } from '../support/restores.ts'
import { eventsOf, eventText, expectDone } from '../support/run-events.ts'
import { newSite } from '../support/site.ts'
import { deployClusterOn, readKeysOn, long, lost, put, recover, readClusterStatus, three } from './lost-quorum.ts'

// The new data is built beside the old, and the old cluster ends only afterwards.

const replace = ['snapshot restore', '--replace', '--yes', '--no-snapshot']

test(
  'data that cannot be built leaves the cluster whole, and a restore keeps units and certificates',
  long,
  async () => {
    const site = await deployClusterOn(three)
    const file = join(site.folder, 'early.db')
    await put('node1', 'early')
    await expectDone(site.run(['snapshot save', file]))
    await put('node1', 'late')
    const onAll = (command: string): Promise<string[]> => Promise.all(three.map((host) => hostOutput(host, command)))
    const processes = await onAll('pgrep -x etcd')
    const files = "stat -c '%i %y' /etc/systemd/system/etcd.service /etc/etcd/tls/peer.crt"
    const before = await onAll(files)

    await hostOutput('node2', 'touch /var/lib/etcd/member.upload')
    await expectEnd(site.run([...replace, file]), 1, /node2[^]*restore the snapshot/)
    expect(await onAll('pgrep -x etcd')).toEqual(processes)
    expect(await onAll('ls /var/lib/etcd')).toEqual(three.map(() => 'member\n'))
    expect(await readClusterStatus(site)).toMatchObject({ exitCode: 0, operation: null })

    const run = await expectEnd(site.run([...replace, file]), 0, /restore the snapshot[^]*stop and disable/)
    expect(eventText(run)).not.toMatch(/stop and disable[^]*restore the snapshot/)
    expect(await readKeysOn('node3')).toEqual(['early'])
    expect(await onAll(files)).toEqual(before)
    await expectDone(site.run('plan'))
  },
)

test('a lock that is released after the preparation of large data does not come back', long, async () => {
  const site = await deployClusterOn(three)
  await makeLarge(site)
  const grant = "$(etcdctl lease grant 300 | cut -d ' ' -f 2)"
  await hostOutput('node1', `for name in held late old; do etcdctl put /locks/$name a --lease=${grant}; done`)
  const file = join(site.folder, 'large.db')
  await expectDone(site.run(['snapshot save', file]))
  await hostOutput('node1', 'etcdctl del /locks/old')
  const command = [...replace, file]
  const expectOnlyHeld = async (): Promise<void> => {
    expect(await hostOutput('node3', 'etcdctl get /locks/ --prefix --keys-only | grep .')).toBe('/locks/held\n')
    await expectEqualVoters(three)
  }
  await runHeld(site, command, '"step":"run"', () => hostOutput('node1', 'etcdctl del /locks/late'))
  await expectOnlyHeld()

  // The resumed run finds data with both corrections, and must not delete a key twice.
  await hostOutput('node1', `etcdctl put /locks/late a --lease=${grant}`)
  const release = hostOutput(
    'node1',
    'until [ -e /var/lib/etcd/member.upload/prepared ]; do sleep 0.05; done; etcdctl del /locks/late',
  )
  const killed = await site.run(command, { killAfter: '"change-end".*move the new data' })
  await release
  expect(killed.stdout).toMatch(/further locks/)
  await site.run(command, { killAfter: '"change-end".*delete the locks' })
  await expectDone(site.run(command))
  await expectOnlyHeld()
})

test('a host that answers during the wait or the question gets its cluster back', long, async () => {
  const site = await deployClusterOn(three)
  await put('node1', 'kept')
  const { clusterId } = await readClusterStatus(site)
  const expectOldCluster = async (): Promise<void> => {
    await put('node1', 'later')
    expect(await readKeysOn('node1')).toEqual(['kept', 'later'])
    expect(nodesInFile(site)).toEqual(three)
    expect(await hostOutput('node1', 'ls /var/lib/etcd')).toBe('member\n')
    expect(await readClusterStatus(site)).toMatchObject({ clusterId, operation: null })
  }
  // With this limit, the wait for the dead hosts outlasts the preparation on any machine.
  const { ssh = {} } = site.inventory
  site.edit({ ssh: { ...ssh, timeouts: { connect: '60s' } } })
  let wake = await freeze(lost)
  const running = site.run(recover)
  await expect
    .poll(() => hostOutput('node1', 'ls /var/lib/etcd/member.upload/prepared/snap || :'), { timeout: 50_000 })
    .toContain('db')
  expect(await hostOutput('node1', 'pgrep -x etcd || :')).toBe('')
  await wake()
  await expectEnd(running, 3, /start the member[^]*answered after all.*node2, node3/)
  await expectOldCluster()

  site.edit({ ssh })
  wake = await freeze(lost)
  const terminal = onTerminal(`'${process.execPath}' '${program}' recover`, { cwd: site.folder, env: site.env })
  onTestFinished(() => terminal.kill())
  await expect.poll(() => terminal.screen(), { timeout: 60_000 }).toMatch(/cannot start again\? \[y\/N\]/)
  await wake()
  terminal.type('y')
  await expect.poll(() => terminal.screen(), { timeout: 60_000 }).toContain('to continue:')
  terminal.type(site.inventory.cluster)
  expect(await terminal.ended, terminal.screen()).toBe(3)
  expect(terminal.screen()).toMatch(/answered after all|has not lost its quorum/)
  await expectOldCluster()
})

test('hanging clients do not delay the stop of a survivor, and its data stays on its host', long, async () => {
  const site = await deployClusterOn(three)
  await put('node1', 'kept')
  const { endpoints, tls } = await loadClients(site)
  const client = etcdApi(endpoints[0]!.url, tls)
  onTestFinished(() => client.close())
  await freeze(lost)
  const requests = setInterval(() => void client.range('kept', {}, 30_000).catch(() => {}), 200)
  const run = await site.run(recover).finally(() => clearInterval(requests))
  expect(run.code, eventText(run)).toBe(0)
  expect(await hostOutput('node1', 'journalctl -u etcd -o cat -n 2000')).toContain('status=9/KILL')
  expect(await readKeysOn('node1')).toEqual(['kept'])
  const downloads = eventsOf(run, 'task-end').filter(({ what }) => what.includes('copy'))
  expect(downloads.map(({ what }) => what)).toEqual(['fetch a copy from node1'])
  expect(eventText(run)).toMatch(/the cluster serves[^]*fetch a copy/)
})

test.runIf(await hasReleasedCommits()).for([
  ['1.3.0', 'rename the data'],
  ['1.3.0', 'restore the snapshot'],
  ['1.4.0', 'rename the data'],
] as const)('a recovery that %s has begun is finished after "%s"', long, async ([release, change]) => {
  const released = await buildReleasedProgram(releases[release])
  const site = await deployClusterOn(three)
  if (change === 'restore the snapshot') await makeLarge(site)
  await put('node1', 'kept')
  await Promise.all(lost.map((host) => hostOutput(host, 'systemctl stop etcd; rm -r /var/lib/etcd/member')))
  await untilLeaderless('node1')
  const killed = await site.run(['recover', '--yes'], { program: released, killAfter: `"change-end".*${change}` })
  expect(killed.signal, eventText(killed)).toBe('SIGKILL')
  await expectDone(site.run(['recover', '--yes']))
  expect(await readKeysOn('node3')).toContain('kept')
  await expectEqualVoters(three)
})

test.runIf(await hasReleasedCommits())('a restore that 1.4.0 has begun is finished', long, async () => {
  const released = { program: await buildReleasedProgram(releases['1.4.0']) }
  await labReset(three)
  const site = await newSite({ nodes: three })
  onTestFinished(() => site.remove())
  await expectDone(site.run('up', released))
  const file = join(site.folder, 'early.db')
  await put('node1', 'early')
  await expectDone(site.run(['snapshot save', file], released))
  const killed = await site.run([...replace, file], { ...released, killAfter: '"change-end".*rename the data' })
  expect(killed.signal, eventText(killed)).toBe('SIGKILL')
  await expectDone(site.run([...replace, file]))
  expect(await readKeysOn('node3')).toEqual(['early'])
  await expectEqualVoters(three)
})

/** Returns the function that wakes the hosts. */
async function freeze(hosts: readonly NodeName[]): Promise<() => Promise<unknown>> {
  let woken: Promise<unknown> | undefined
  const wake = (): Promise<unknown> => (woken ??= Promise.all(hosts.map(unpauseHost)))
  onTestFinished(async () => void (await wake()))
  await Promise.all(hosts.map(pauseHost))
  await untilLeaderless('node1')
  return wake
}
