import { spawn } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { program, runEtcdDeploy, type Run } from '../../instruments/run-cli.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { hideHosts } from '../support/lost-hosts.ts'
import { newCluster } from '../support/new-cluster.ts'
import { newSite, type Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

beforeAll(async () => {
  site = await newCluster(hosts)
})
afterAll(() => site.remove())

function run(command: 'exec' | 'logs', args: string[], at: Site = site): Promise<Run> {
  return runEtcdDeploy([command, '-i', at.file, ...args], { timeoutMs: 60_000, env: at.env })
}

const sorted = (text: string): string[] => text.trim().split('\n').toSorted()

/** Starts the command, and interrupts it with Ctrl-C once it has printed a line of every host. */
async function interrupted(args: string[]): Promise<{ code: number | null; stdout: string }> {
  const child = spawn(process.execPath, [program, ...args], { env: { ...process.env, ...site.env } })
  let stdout = ''
  child.stdout.on('data', (chunk: Buffer) => (stdout += chunk.toString()))
  child.stderr.resume()
  const ended = new Promise<number | null>((resolve) => child.on('close', resolve))
  for (let tries = 0; tries < 600 && !hosts.every((host) => stdout.includes(`${host} | `)); tries++) await sleep(100)
  child.kill('SIGINT')
  return { code: await ended, stdout }
}

describe('exec', () => {
  test('runs as the SSH user, and as root with --sudo', async () => {
    expect(sorted((await run('exec', ['--', 'id', '-un'])).stdout)).toEqual(hosts.map((host) => `${host} | deploy`))
    expect(sorted((await run('exec', ['--sudo', '--', 'id', '-un'])).stdout)).toEqual(
      hosts.map((host) => `${host} | root`),
    )
  })

  test('runs as root with a sudo that asks for a password, and as root itself', async () => {
    for (const user of ['ops', 'root'] as const) {
      const other = await newSite({ nodes: ['node1'], user })
      const { code, stdout, stderr } = await run('exec', ['--sudo', '--', 'id', '-u'], other)
      other.remove()
      expect([code, stdout], stderr).toEqual([0, 'node1 | 0\n'])
    }
  })

  test('passes arguments literally: the shell expands nothing in them', async () => {
    const words = ['$(touch /tmp/made)', "'; touch /tmp/made; '", '`touch /tmp/made`', '-n', '*']
    const { stdout } = await run('exec', ['--on', 'node1', '--sudo', '--', 'printf', '%s\\n', ...words])
    expect(stdout).toBe(words.map((word) => `node1 | ${word}\n`).join(''))
    expect(await hostOutput('node1', 'ls /tmp/made 2>/dev/null || echo none')).toBe('none\n')
  })

  test('keeps stderr separate, names the host of each line and exits with the highest code', async () => {
    const { code, stdout, stderr } = await run('exec', [
      '--',
      'sh',
      '-c',
      'echo oh >&2; [ "$(hostname)" != node2 ] || exit 9',
    ])
    expect([code, stdout]).toEqual([9, ''])
    expect(sorted(stderr)).toEqual([...hosts.map((host) => `${host} | oh`), '✖ node2: exit code 9'])
  })

  test('prints a line of 150 MB with a small heap', async () => {
    const words = ['sh', '-c', 'head -c 150000000 /dev/zero | tr "\\0" x']
    const child = spawn(
      process.execPath,
      ['--max-old-space-size=96', program, 'exec', '-i', site.file, '--on', 'node1', '--', ...words],
      {
        env: { ...process.env, ...site.env },
        stdio: ['ignore', 'pipe', 'inherit'],
      },
    )
    let bytes = 0
    for await (const chunk of child.stdout as AsyncIterable<Buffer>) bytes += chunk.length
    expect(bytes).toBeGreaterThan(150_000_000)
    expect(child.exitCode ?? (await new Promise((resolve) => child.on('close', resolve)))).toBe(0)
  })

  test('Ctrl-C ends the command on all hosts, exit code 130', async () => {
    const words = ['sh', '-c', 'echo up; trap "" TERM; sleep 4711 & sleep 4711; sleep 4711']
    const { code } = await interrupted(['exec', '-i', site.file, '--sudo', '--', ...words])
    expect(code).toBe(130)
    for (const host of hosts) expect(await hostOutput(host, 'pgrep -cf "sleep 471[1]" || true'), host).toBe('0\n')
  })

  test('a killed controller leaves no process on the hosts', async () => {
    const words = ['exec', '-i', site.file, '--', 'sleep', '4712']
    const child = spawn(process.execPath, [program, ...words], { env: { ...process.env, ...site.env } })
    for (const host of hosts)
      await hostOutput(host, 'for i in $(seq 100); do pgrep -f "sleep 471[2]" && break; sleep 0.1; done')
    child.kill('SIGKILL')
    for (const host of hosts)
      expect(
        await hostOutput(
          host,
          'for i in $(seq 50); do pgrep -f "sleep 471[2]" >/dev/null || { echo gone; break; }; sleep 0.1; done',
        ),
        host,
      ).toBe('gone\n')
  })

  test('reports a host that is down, which counts as exit code 1', async () => {
    const show = await hideHosts(['node3'], '22')
    try {
      const { code, stdout, stderr } = await run('exec', ['--', 'echo', 'hi'])
      expect([code, sorted(stdout)]).toEqual([1, ['node1 | hi', 'node2 | hi']])
      expect(stderr).toContain('node3')
    } finally {
      await show()
    }
  })
})

describe('logs', () => {
  test('prints the journal of every host, read by deploy with sudo', async () => {
    const { code, stdout, stderr } = await run('logs', [])
    expect(code, stderr).toBe(0)
    for (const host of hosts) expect(stdout).toMatch(new RegExp(`^${host} \\| \\d{4}-.*etcd\\[`, 'm'))
    for (const host of hosts)
      expect(stdout.split('\n').filter((line) => line.startsWith(host)).length).toBeLessThanOrEqual(101)
  })

  test('--since leaves out older lines', async () => {
    const all = await run('logs', ['--since', '1h', '--on', 'node1'])
    expect(all.stdout).toContain('Started')
    const { code, stdout } = await run('logs', ['--since', '1s', '--on', 'node1'])
    expect(code).toBe(0)
    expect(stdout).not.toContain('Started')
    expect((await run('logs', ['--since', 'nonsense', '--on', 'node1'])).code).toBe(1)
  })

  test('--follow prints new lines until Ctrl-C', async () => {
    const { code } = await interrupted(['logs', '-i', site.file, '--follow'])
    expect(code).toBe(130)
    for (const host of hosts) expect(await hostOutput(host, 'pgrep -c journalctl || true'), host).toBe('0\n')
  })
})
