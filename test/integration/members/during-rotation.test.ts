import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import type { NodeName } from '../../lab/lab.ts'
import { clientsAt } from '../support/cluster.ts'
import { loseHost } from '../support/lose-host.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventsOf, eventText, expectDone, problemText } from '../support/run-events.ts'
import { expectIntact, nodesOf } from './members.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']

test(
  'a member whose host dies during a paused CA rotation is removed, another one joins, and the rotation completes',
  { timeout: 600_000 },
  async () => {
    const site = await newCluster(hosts)
    onTestFinished(() => site.remove())
    const recordFile = join(site.folder, '.etcd-deploy', 'test.operation.json')
    const rotate = ['rotate-certs', '--ca', '--no-snapshot']
    const clients = () => clientsAt(site, { node3: undefined })
    const recorder = await startRecorder(await clients())
    const begun = await site.run(rotate)
    expect(begun.code, eventText(begun)).toBe(0)
    recorder.use(await clients())
    const revive = await loseHost('node3')
    const stuck = await site.run([...rotate, '--continue'])
    expect(stuck.code, eventText(stuck)).toBe(1)
    expect(problemText(stuck)).toContain('etcd-deploy member remove node3')
    const record = readFileSync(recordFile, 'utf8')
    const removed = await site.run(['member remove', 'node3', '--yes'])
    expect(removed.code, eventText(removed)).toBe(0)
    site.edit({ nodes: nodesOf('node1', 'node2') })
    expect(readFileSync(recordFile, 'utf8')).toBe(record)
    const second = await site.run([...rotate, '--continue'])
    expect(second.code, eventText(second)).toBe(0)
    expect(eventsOf(second, 'pause')).toHaveLength(1)
    recorder.use(await clients())
    // With two members each one is needed for quorum, but the last stage restarts both.
    await revive()
    const cleared = await site.run(['member remove', 'node3'])
    expect(cleared.code, eventText(cleared)).toBe(0)
    site.edit({ nodes: nodesOf(...hosts) })
    await expectDone(site.run(['member add', 'node3']))
    const third = await site.run([...rotate, '--continue'])
    expect(third.code, eventText(third)).toBe(0)
    expect(eventsOf(third, 'pause')).toEqual([])
    expectUnharmed(await recorder.stop())
    expect(existsSync(recordFile)).toBe(false)
    await expectIntact(site, hosts)
  },
)
