import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { CheckJson } from '../../../src/features/check/model.ts'
import { program } from '../../instruments/run-cli.ts'
import { cutPort, healPorts, hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { cannotThrottle, throttleDisk } from '../support/slow-disk.ts'
import { whileWriting } from '../monitoring/writes.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const soon = { timeout: 120_000, interval: 500 }
let site: Site

/** The disk of the test machine may be slow itself, so both verdicts are accepted. */
async function check(...args: string[]): Promise<CheckJson> {
  const { code, stdout } = await site.run(['check', ...args], { timeoutMs: 240_000 })
  const result = JSON.parse(stdout) as CheckJson
  expect(code, stdout).toBe(result.suits ? 0 : 4)
  return result
}

async function killWhen(args: string[], isBusy: () => Promise<boolean>): Promise<void> {
  const child = spawn(process.execPath, [program, 'check', site.file, ...args], {
    env: { ...process.env, ...site.env },
    stdio: 'ignore',
  })
  try {
    await expect.poll(isBusy, soon).toBe(true)
  } finally {
    child.kill('SIGKILL')
  }
}

async function leftovers(): Promise<string> {
  const list = 'pgrep -lx etcd; find /var/lib -maxdepth 2 -name "*etcd-deploy*"'
  return (await Promise.all(hosts.map((host) => hostOutput(host, list)))).join('')
}

async function end(): Promise<void> {
  site.remove()
  await labReset(hosts)
}

const limited = { host: 'node2', message: expect.stringMatching(/too slow.*a cgroup limits/), next: expect.any(Array) }

describe('check', { timeout: 240_000 }, () => {
  beforeAll(async () => {
    await labReset(hosts)
    site = await newSite({ nodes: hosts, settings: { 'heartbeat-interval': 20, 'election-timeout': '200ms' } })
  })
  afterAll(end)

  test('measures empty hosts, writes the timing, and leaves nothing behind', async () => {
    const result = await check('--write', '--yes')
    for (const { disk, roundTripsMs, clock } of result.hosts) {
      expect(disk).toMatchObject({ source: 'throwaway etcd', commitP99Ms: expect.any(Number) })
      expect(disk?.fsyncs).toBeGreaterThan(20)
      expect(Object.values(roundTripsMs)).toEqual([expect.any(Number), expect.any(Number)])
      expect(Math.abs(clock?.offsetMs ?? NaN)).toBeLessThan((clock?.errorMs ?? 0) + 1000)
    }
    expect(result.problems).not.toContainEqual(limited)
    expect(readFileSync(site.file, 'utf8')).toContain('"election-timeout": "1000ms"')
    expect(await leftovers()).toBe('')
  })

  test('the hosts clean up after a killed controller', async () => {
    await killWhen([], async () => /\d etcd/.test(await leftovers()))
    await expect.poll(leftovers, soon).toBe('')
  })

  test('a throttled disk and a blocked port change the verdict', async ({ skip }) => {
    const free = (await throttleDisk('node2', 20)) ?? skip(cannotThrottle)
    await cutPort('node3', 2380, 'out')
    const result = await check().finally(free)
    await healPorts('node3')
    expect(result.verdict).toMatch(/^These hosts do not suit etcd: a slow disk on .*node2.*unreachable peers on node3/)
    expect(result.problems).toContainEqual(limited)
    expect(result.hosts[1]?.disk?.sequentialIops).toBeLessThan(50)
  })

  test('up accepts the files of a check that a power cut has ended, and a new cluster is measured without writes to it', async () => {
    await hostOutput('node1', 'mkdir -p /var/lib/etcd/.etcd-deploy-check/data/member')
    await expectDone(site.run('up'))
    const result = await check()
    expect(result.hosts.map(({ disk }) => disk?.source)).toEqual(result.hosts.map(() => 'throwaway etcd'))
    expect(await leftovers()).not.toContain('.etcd-deploy-check')
    expect(await hostOutput('node1', 'etcdctl get any -w json')).toContain('"revision":1,')
  })

  test('check and status name a running member with a throttled disk', async ({ skip }) => {
    const free = (await throttleDisk('node2', 20)) ?? skip(cannotThrottle)
    await whileWriting(site, async () => {
      const result = await check()
      expect(result.hosts[1]?.disk?.source).toBe('member')
      expect(result.problems).toContainEqual(limited)
      await expect
        .poll(async () => JSON.parse((await site.run('status')).stdout).warnings, soon)
        .toContainEqual(limited)
    }).finally(free)
  })
})

describe('check --load', { timeout: 300_000 }, () => {
  beforeAll(async () => {
    site = await newCluster(hosts, { settings: { 'quota-backend-bytes': '64MiB' } })
    await hostOutput('node1', 'etcdctl put kept yes')
  })
  afterAll(end)
  const hasOtherKeys = async (): Promise<boolean> =>
    (await hostOutput('node1', "etcdctl get '' --prefix --limit 2")) !== 'kept\nyes\n'

  test('is refused without a yes, and without room in the quota', async () => {
    expect(await site.run('check --load s')).toMatchObject({ code: 3, stdout: expect.stringContaining('--yes') })
    expect(await site.run('check --load m --yes')).toMatchObject({
      code: 3,
      stdout: expect.stringContaining('quota of 64.0 MiB'),
    })
    expect(await hostOutput('node1', 'etcdctl get any -w json')).toContain('"revision":2,')
  })

  test('ends with a killed controller, and its keys are deleted', async () => {
    await killWhen(['--load', 's', '--yes'], hasOtherKeys)
    await expect.poll(hasOtherKeys, { ...soon, timeout: 30_000 }).toBe(false)
  })

  test('measures the members under load, deletes its keys and compacts', async () => {
    const { load, hosts: measured } = await check('--load', 's', '--yes')
    expect(load?.lines).toContainEqual(expect.stringContaining('Throughput'))
    expect(measured.map(({ disk }) => disk?.source)).toEqual(['member', 'member', 'member'])
    expect(await hasOtherKeys()).toBe(false)
    const [{ Status: status }] = JSON.parse(await hostOutput('node1', 'etcdctl endpoint status -w json'))
    expect(await hostOutput('node1', `etcdctl get kept --rev ${status.header.revision - 1} 2>&1 || :`)).toContain(
      'has been compacted',
    )
    // The refusal relies on this estimate.
    expect(status.dbSize).toBeLessThan(150 * 60 * 3000)
  })
})
