import { beforeEach, expect, test, vi } from 'vitest'

import { journalWords } from '#features/exec/logs/command.ts'
import { connectAll } from '#host/connect.ts'
import { inventoryFile, localHost, switchedOff, toldBy, type Targets } from '../../../unit/cli/local-hosts.ts'

vi.mock('#host/connect.ts')

let connectedTo: Targets = new Map()
let connecting: AbortSignal
let off: string[] = []

beforeEach(() => {
  off = []
  vi.mocked(connectAll).mockImplementation((targets, { signal }) => {
    connecting = signal
    connectedTo = targets as Targets
    const names = [...targets.keys()]
    return Promise.resolve(
      new Map(names.map((name) => [name, off.includes(name) ? switchedOff(name) : localHost(name)])),
    )
  })
})

const file = inventoryFile()
const exec = (...args: string[]) => toldBy(['exec', '-i', file, ...args])
const sorted = (text: string): string[] => text.trim().split('\n').toSorted()

test('runs the command on every host with unchanged arguments, and separates stdout from stderr', async () => {
  const { code, stdout, stderr } = await exec('--', 'sh', '-c', 'echo "$1"; echo oh >&2', 'sh', '--on $(id)')
  expect(code).toBe(0)
  expect(sorted(stdout)).toEqual(['node1 | --on $(id)', 'node2 | --on $(id)', 'node3 | --on $(id)'])
  expect(sorted(stderr)).toEqual(['node1 | oh', 'node2 | oh', 'node3 | oh'])
})

test('--on connects only to these hosts', async () => {
  expect((await exec('--on', 'node3', '--', 'echo', 'hi')).stdout).toBe('node3 | hi\n')
  expect([...connectedTo.keys()]).toEqual(['node3'])
  expect(await exec('--on', 'nod3', '--', 'true')).toMatchObject({ code: 2, stderr: expect.stringContaining('node3') })
})

test('runs as the SSH user, and as root only with --sudo', async () => {
  await exec('--', 'true')
  expect([...connectedTo.values()].map(({ sudo }) => sudo)).toEqual([false, false, false])
  await exec('--sudo', '--', 'true')
  expect([...connectedTo.values()].map(({ sudo }) => sudo)).toEqual([{}, {}, {}])
  const noSudo = inventoryFile({ ssh: { user: 'deploy', sudo: false, agent: false, config: false } })
  const refused = await toldBy(['exec', '-i', noSudo, '--sudo', '--', 'true'])
  expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining('ssh.sudo') })
})

test('returns the highest exit code, and lists its hosts', async () => {
  const { code, stderr } = await exec('--on', 'node1,node2', '--', 'sh', '-c', 'exit 7')
  expect(code).toBe(7)
  expect(stderr).toBe('✖ node1, node2: exit code 7\n')
})

test('reports an unreachable host with exit code 1, and runs the command on the others', async () => {
  off = ['node2']
  const { code, stdout, stderr } = await exec('--', 'echo', 'hi')
  expect(code).toBe(1)
  expect(sorted(stdout)).toEqual(['node1 | hi', 'node3 | hi'])
  expect(stderr).toMatch(/node2: no answer within 5 s/)
  off = ['node2', 'node3']
  expect((await exec('--', 'sh', '-c', 'exit 3')).code).toBe(3)
  expect((await exec('--', 'true')).stderr).toMatch(/2 of 3 hosts did not answer/)
})

test('explains how to run a shell command if it was given as a single argument', async () => {
  const { code, stderr } = await exec('--on', 'node1', '--', 'df -h | tail')
  expect(code).toBe(127)
  expect(stderr).toMatch(/exec -i \S+ -- sh -c COMMAND/)
})

test('--json prints each output line, the exit code of each host, and the overall exit code', async () => {
  off = ['node2']
  const { code, stdout, stderr } = await exec('--json', '--on', 'node1,node2', '--', 'sh', '-c', 'echo hi; exit 4')
  expect([code, stderr]).toEqual([4, ''])
  const events = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as unknown)
  expect(events).toMatchObject([
    { v: 1, type: 'line', host: 'node1', stream: 'stdout', text: 'hi' },
    { v: 1, type: 'exit', host: 'node1', exitCode: 4 },
    { v: 1, type: 'error', error: { host: 'node2', message: 'no answer within 5 s' } },
    { v: 1, type: 'end', exitCode: 4 },
  ])
})

test('Ctrl-C ends the commands, with exit code 130', async () => {
  let pid = ''
  let sent = false
  const { code, stderr } = await toldBy(
    ['exec', '-i', file, '--on', 'node1', '--', 'sh', '-c', 'echo $$; exec sleep 60'],
    (all) => {
      if (sent) return
      sent = true
      pid = /\| (\d+)/.exec(all)?.[1] ?? ''
      setImmediate(() => process.emit('SIGINT', 'SIGINT'))
    },
  )
  expect([code, stderr]).toEqual([130, ''])
  // If this signal were aborted, the connection would close before the command gets its signal.
  expect(connecting.aborted).toBe(false)
  expect(() => process.kill(Number(pid), 0)).toThrow('ESRCH')
})

test('without a command, refers to --help', async () => {
  expect(await exec()).toMatchObject({ code: 2, stderr: expect.stringContaining('exec --help') })
})

test.each([
  [{}, ['--lines=100']],
  [{ since: '10m' }, ['--lines=all', '--since=-600s']],
  [{ since: '1h30m', follow: true as const }, ['--lines=all', '--since=-5400s', '--follow']],
  [{ since: '2026-11-21T12:00:00Z' }, ['--lines=all', '--since=@1795262400']],
  [{ since: '2026-11-21T13:00:00+01:00' }, ['--lines=all', '--since=@1795262400']],
  [{ since: '2026-11-21 12:00' }, ['--lines=all', '--since=2026-11-21 12:00:00']],
  [{ since: '2026-11-21-12:00' }, ['--since=2026-11-21 12:00:00']],
  [{ since: 'Nov 21 12:00:05 2026' }, ['--since=2026-11-21 12:00:05']],
  [{ since: '2026-11-21 13:00 Europe/Berlin' }, ['--since=@1795262400']],
  [{ since: 'today 9:30' }, ['--since=09:30:00']],
  [{ since: 'yesterday' }, ['--since=yesterday']],
  [{ since: '1M ago' }, ['--since=1M ago']],
  [{ since: '$(id)' }, ['--lines=all', '--since=$(id)']],
])('logs %j calls journalctl with %j', (options, last) => {
  const words = journalWords('etcd-events', options)
  expect(words).toContain('etcd-events.service')
  expect(words.slice(-last.length)).toEqual(last)
})

test('logs reads the journal as root, and rejects an empty --since', async () => {
  expect((await toldBy(['logs', file, '--since', ''])).code).toBe(2)
  expect([...connectedTo.values()].map(({ sudo }) => sudo)).toEqual([{}, {}, {}])
})
