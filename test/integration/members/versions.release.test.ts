import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder, type Recorder } from '../../instruments/recorder.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, killHost, labHost, labReset, nodes, onHost, type NodeName } from '../../lab/lab.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { loadClientsAt, expectHealthy } from '../support/cluster.ts'
import { expectDone, summaryOf, problemText } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { untilHealthy } from '../support/until-healthy.ts'

/** The matrix and the fault trials change the members of the newest release. */
const versions = [labRelease['3.3'], labRelease['3.4'], '3.5.16']
const megabytes = 200
const hosts = nodes.slice(0, 5)

describe.each(versions.map((version) => ({ version })))(
  `etcd $version, mutual TLS, ${megabytes} MB of data`,
  ({ version }) => {
    let site: Site
    let recorder: Recorder

    beforeAll(async () => {
      await labReset([...hosts])
      site = await newSite({ nodes: ['node1'], version })
      await expectDone(site.run('up'))
      await fill('node1')
      recorder = await startRecorder(await loadClientsAt(site, {}))
    }, 300_000)

    afterAll(async () => {
      site.remove()
      await labReset([...hosts])
    })

    test('the cluster grows from 1 to 5 members and shrinks to 3, and running, wiped and dead members are replaced without losing a write', async () => {
      onTestFinished(() => recorder.abandon())
      for (const joining of [
        ['node2', 'node3'],
        ['node4', 'node5'],
      ] as const) {
        say([...Object.keys(site.inventory.nodes), ...joining] as NodeName[])
        await expectDone(site.run(['member add', ...joining], { timeoutMs: 300_000 }))
        await followMembers()
      }
      // Replaces some of the first members, because one of them may be the leader.
      for (const leaving of ['node1', 'node4'] as const) {
        say(Object.keys(site.inventory.nodes).filter((name) => name !== leaving) as NodeName[], { written: false })
        await followMembers()
        await expectDone(site.run(['member remove', leaving, '--yes'], { timeoutMs: 300_000 }))
      }
      await withoutClientsAt('node2', () => site.run(['member replace', 'node2', '--yes'], { timeoutMs: 300_000 }))
      await withoutClientsAt('node3', async () => {
        await hostOutput('node3', 'systemctl stop etcd; rm -rf /var/lib/etcd/member')
        await untilServing('node2', 'node5')
        return site.run(['member replace', 'node3'], { timeoutMs: 300_000 })
      })
      const { address } = labHost('node4')
      await withoutClientsAt(
        'node5',
        async () => {
          await killHost('node5')
          await untilServing('node2', 'node3')
          return site.run(['member replace', 'node5', '--with', address, '--yes'], { timeoutMs: 300_000 })
        },
        address,
      )
      const report = await recorder.stop()
      // etcd 3.3 has no learners: the second member votes before it has the data, so writes wait meanwhile. The report shows how long.
      expectUnharmed(report, version.startsWith('3.3.') ? { failed: Infinity } : {})
      await expectHealthy('node2')
      expect(await hostOutput('node2', 'etcdctl get big/ --prefix --keys-only | grep -c big')).toBe(`${megabytes}\n`)
      const up = await site.run('up')
      expect(up.code, problemText(up)).toBe(0)
      expect(summaryOf(up)).toMatchObject({ changed: [], restarted: [] })
    }, 900_000)

    /** Sets the nodes of the inventory. With `written: false` the command must write them. */
    function say(names: readonly NodeName[], { written = true } = {}): void {
      const wanted = Object.fromEntries(names.map((name) => [name, { address: labHost(name).address }]))
      if (written) site.edit({ nodes: wanted })
      else site.inventory = { ...site.inventory, nodes: wanted }
    }

    /** Runs a command while clients do not use this member. Afterwards they use it again, at the new address if there is one. */
    async function withoutClientsAt(name: NodeName, run: () => Promise<Run>, address?: string): Promise<void> {
      recorder.use(await loadClientsAt(site, { [name]: undefined }))
      await expectDone(run())
      recorder.use(await loadClientsAt(site, address === undefined ? {} : { [name]: address }))
    }

    async function followMembers(): Promise<void> {
      recorder.use(await loadClientsAt(site, {}))
    }
  },
)

/** Waits until the cluster has a leader again, because the missing member may have been the leader. */
async function untilServing(...names: NodeName[]): Promise<void> {
  for (const name of names) {
    // Without this option etcdctl would also ask the missing member.
    const own = `--endpoints=https://${labHost(name).address}:2379`
    await untilHealthy(async () => (await onHost(name, `etcdctl endpoint health ${own}`)).code === 0)
  }
}

/** Writes values of one megabyte each. */
async function fill(host: NodeName): Promise<void> {
  await hostOutput(
    host,
    `n=0; while [ $n -lt ${megabytes} ]; do n=$((n + 1)); head -c 750000 /dev/urandom | base64 -w0 | etcdctl put "big/$n" >/dev/null || exit 1; done`,
  )
}
