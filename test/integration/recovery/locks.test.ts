import type { ChildProcess } from 'node:child_process'
import { copyFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { buildReleasedProgram, hasReleasedCommits, releases } from '../../instruments/released-program.ts'
import { isStopped } from '../../instruments/while-stopped.ts'
import { hostOutput } from '../../lab/lab.ts'
import { postponeTimer } from '../support/backups.ts'
import { expectEqualVoters, makeLarge } from '../support/large-database.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectEnd } from '../support/restores.ts'
import { expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { long, three } from './lost-quorum.ts'

// A restore revives no lock.

const replace = ['snapshot restore', '--replace', '--yes']
const leftOut = /left out[^\n]*: \/locks\/changed, \/locks\/moved, \/locks\/released"/
let site: Site

beforeAll(async () => {
  site = await newCluster(three, { backup: { every: '90d', journal: '1m' } })
})
afterAll(() => site.remove())

test('only locks that the cluster has until its end come back, and no client sees the others', long, async () => {
  await takeLocks()
  const file = join(site.folder, 'locks.db')
  await expectDone(site.run(['snapshot save', file]))
  await handOver()
  const old = await leases()
  await hostOutput(
    'node2',
    "systemd-run --quiet --unit reader sh -c 'while sleep 0.5; do etcdctl get /locks/ --prefix --keys-only; done >/var/tmp/seen 2>&1'",
  )
  const readerOutput = (): Promise<string> => hostOutput('node2', 'cat /var/tmp/seen')
  await expect.poll(readerOutput, { timeout: 30_000 }).toContain('/locks/held')
  let pid: number | undefined
  const onStart = (child: ChildProcess): void => void (pid = child.pid)
  const run = site.run([...replace, file], { killAtStep: 'run', signal: 'SIGSTOP', onStart, timeoutMs: 300_000 })
  // The command has made its decision, and has not stopped the members yet.
  await expect.poll(() => pid !== undefined && isStopped(pid), { timeout: 150_000 }).toBe(true)
  await hostOutput('node1', 'etcdctl del /locks/late').finally(() => pid && process.kill(pid, 'SIGCONT'))
  await expectEnd(run, 0, new RegExp(`${leftOut.source}[^]*further locks[^\\n]*/locks/late`))
  // Only the snapshot has /locks/data, so this key proves that the reader has reached the restored cluster.
  await expect.poll(readerOutput, { timeout: 30_000 }).toContain('/locks/data')
  await hostOutput('node2', 'systemctl stop reader')
  expect(await readerOutput()).not.toContain('/locks/released')
  expect(await locks()).toEqual(['data', 'held'])
  await expectNewLease(old)
  await expectEqualVoters(three)

  await expectDone(site.run([...replace, file, '--allow-old-locks', '--no-snapshot']))
  expect(await locks()).toEqual(['changed', 'data', 'held', 'late', 'moved', 'released'])
})

test('a point in the journal has no old lock', long, async () => {
  await takeLocks()
  const revision = /"revision":(\d+)/.exec(await hostOutput('node1', 'etcdctl get any -w json'))?.[1] ?? ''
  await handOver()
  await expectEnd(site.run([...replace, '--revision', revision, '--no-snapshot']), 0, leftOut)
  expect(await locks()).toEqual(['data', 'held', 'late'])
})

test('without a present cluster, only data that is known to be young keeps its locks', long, async () => {
  await takeLocks()
  const [file, copy] = [join(site.folder, 'young.db'), join(site.folder, 'copy.db')]
  await expectDone(site.run(['snapshot save', file]))
  copyFileSync(file, copy)
  await expectDone(site.run(['down', '--yes']))
  await expectEnd(site.run(['snapshot restore', file]), 0, /younger than their TTL/)
  expect(await locks()).toContain('released')

  await Promise.all(three.map((host) => hostOutput(host, 'systemctl stop etcd; rm -r /var/lib/etcd/member')))
  await expectEnd(site.run(['recover', '--from', copy, '--yes']), 0, /may be older than their TTL/)
  expect(await locks()).toEqual(['data'])
})

test.runIf(await hasReleasedCommits())(
  'a restore that 1.2.0 has begun gives all members the same data',
  long,
  async () => {
    const released = await buildReleasedProgram(releases['1.2.0'])
    await takeLocks()
    const file = join(site.folder, 'released.db')
    await expectDone(site.run(['snapshot save', file]))
    await handOver()
    const command = [...replace, file, '--no-snapshot']
    const killed = await site.run(command, { program: released, killAfter: '"wave".*"what":"start' })
    expect(killed.signal).toBe('SIGKILL')
    // As if its host had been the slowest.
    await hostOutput('node3', 'rm -r /var/lib/etcd/member')
    await expectDone(site.run(command))
    expect(await locks()).toEqual(['data', 'held', 'late'])
    await expectEqualVoters(three)
  },
)

test('a large backup loses its old locks on its host, also if the restore is interrupted', long, async () => {
  await makeLarge(site)
  await takeLocks()
  await postponeTimer()
  await expectDone(site.run(['backup now', '--on', 'node1']))
  await handOver()
  const old = await leases()
  const command = [...replace, '--latest', '--no-journal', '--no-snapshot']
  const killed = await site.run(command, { killAfter: '"change-end".*delete the locks' })
  expect(killed.stdout).toMatch(leftOut)
  await expectDone(site.run(command))
  expect(await locks()).toEqual(['data', 'held', 'late'])
  await expectNewLease(old)
  await expectEqualVoters(three)
})

async function takeLocks(): Promise<void> {
  await hostOutput(
    'node1',
    `set -e; ${grant}; etcdctl del /locks/ --prefix
     shared=$(grant 300)
     for name in held late changed; do etcdctl put /locks/$name first --lease=$shared; done
     for name in moved released; do etcdctl put /locks/$name first --lease=$(grant 300); done
     etcdctl put /locks/data first --lease=$(grant 3600)`,
  )
}

async function handOver(): Promise<void> {
  await hostOutput(
    'node1',
    `set -e; ${grant}
     etcdctl put /locks/changed second --ignore-lease
     etcdctl put /locks/moved second --lease=$(grant 300)
     etcdctl del /locks/released; etcdctl del /locks/data`,
  )
}

/** Expects that the kept locks have a new lease, and that of the old leases only the long ones are left. */
async function expectNewLease(old: readonly string[]): Promise<void> {
  const described = (await leases()).map(async (id) => {
    const ttl = /TTL\((\d+)s/.exec(await hostOutput('node1', `etcdctl lease timetolive ${id}`))?.[1]
    return `${old.includes(id) ? 'old' : 'new'} ${ttl}`
  })
  expect(new Set(await Promise.all(described))).toEqual(new Set(['new 300', 'old 3600']))
}

async function leases(): Promise<string[]> {
  return (await hostOutput('node1', 'etcdctl lease list')).match(/^\w+$/gm) ?? []
}

async function locks(): Promise<string[]> {
  return (await hostOutput('node3', 'etcdctl get /locks/ --prefix --keys-only')).match(/\w+$/gm) ?? []
}

const grant = "grant() { etcdctl lease grant $1 | cut -d ' ' -f 2; }"
