import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'

import { ownVersion } from '#base/own-version.ts'
import { main } from '#cli/main.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { withNode } from '../inventory/samples.ts'

/** Each command ends at its first step, which reports the parsed options. */
const started = vi.hoisted(() => vi.fn<(...args: unknown[]) => number>(() => 0))
vi.mock('#features/clients/endpoints/command.ts', () => ({ printEndpoints: started }))
vi.mock('#features/cluster/init/command.ts', () => ({ init: started }))
vi.mock('#features/certificates/certs/issue.ts', () => ({ certsIssue: started }))
vi.mock('#features/exec/logs/command.ts', () => ({ logs: started }))
vi.mock('#features/keys/diff.ts', () => ({ keysDiff: started }))
vi.mock('#features/exec/command.ts', () => ({ exec: started }))

const printed = { stdout: '', stderr: '' }
beforeEach(() => {
  started.mockClear()
  for (const name of ['stdout', 'stderr'] as const) {
    printed[name] = ''
    vi.spyOn(process[name], 'write').mockImplementation((text) => Boolean((printed[name] += String(text))))
    // Each call of main adds listeners to these streams.
    vi.spyOn(process[name], 'on').mockReturnThis()
  }
  vi.spyOn(process, 'cwd').mockReturnValue('/no/such/directory')
})
afterEach(() => vi.restoreAllMocks())

test.each([
  [`upgrade --version ${usualRelease}`, `did you mean: etcd-deploy upgrade ${usualRelease}\n`],
  [
    `upgrade -i prod.ts --version=${usualRelease} -y`,
    `did you mean: etcd-deploy upgrade -i prod.ts ${usualRelease} -y\n`,
  ],
  ['--version upgrade', 'did you mean: etcd-deploy upgrade VERSION\n'],
  [`--version ${usualRelease} upgrade`, `unknown command '${usualRelease}'`],
  [`init --version ${usualRelease}`, `did you mean: etcd-deploy init --etcd ${usualRelease}\n`],
  ['up -V', 'etcd-deploy --version\n'],
  ['up -Version', 'unknown option'],
  ['member --version', 'unknown option'],
  ['exec etcd --version', 'put -- before that command'],
  ['exec ls -l', 'put -- before that command'],
  ['exec df -h', 'put -- before that command'],
  ['exec grep -v root /etc/passwd', 'put -- before that command'],
  ['up --check --diff', 'did you mean: etcd-deploy plan\n'],
  ['up -l node1 --check -o json', 'did you mean: etcd-deploy plan --on node1 --json\n'],
  ['up --check --tags etcd', 'the command plan shows'],
  ['down --auto-approve', 'did you mean: etcd-deploy down --yes\n'],
  ['exec -b -l node1 -- ls -l', 'did you mean: etcd-deploy exec --sudo --on node1 -- ls -l\n'],
  ['restart --limit', 'did you mean the option --on <nodes>?'],
  ['stop node1', 'if it is a node, write --on node1\n'],
  ['restart node1 node2 -y', 'write --on node1,node2\n'],
  ['keys restore --at 2026-03-01 14:02', "write --at '2026-03-01 14:02'\n"],
  ['keys restore --at=2026-03-01 14:02 -03:00 /app/', "write --at '2026-03-01 14:02 -03:00'\n"],
  ['keys diff --at 00:30 UTC', "write --at '00:30 UTC'\n"],
  ['keys diff --at 10m ago', "write --at '10m ago'\n"],
  ['keys log --since 2 hours ago /app/', "write --since '2 hours ago'\n"],
  ['snapshot restore --replace --at yesterday 23:50', "write --at 'yesterday 23:50'\n"],
  ['diagnose --since 6h --until Mar 1 14:02', "write --until 'Mar 1 14:02'\n"],
  ['certs issue app --out --yes', "'--out <dir>' argument missing"],
  ['certs issue app --san a b', 'values of --san with commas'],
  ['up prod.ts --dry-run --allow-downtime --on node1', 'did you mean: etcd-deploy plan prod.ts --on node1\n'],
  ['upgrade --dry-run', 'the command plan previews it'],
  ['down --dry-run', 'down has no dry run'],
  ['restart --node=node1', 'did you mean: etcd-deploy restart --on node1\n'],
  ['member list -w json', 'did you mean: etcd-deploy member list --json\n'],
  ['status -f prod.ts', 'did you mean: etcd-deploy status --inventory prod.ts\n'],
  ['-i prod.ts statsu', 'did you mean: etcd-deploy status\n'],
  [`version ${usualRelease}`, 'did you mean: etcd-deploy --version\n'],
])('%s is a usage error that names the right form', async (line, advice) => {
  expect(await main(line.split(' '))).toBe(2)
  expect(printed).toEqual({ stdout: '', stderr: expect.stringContaining(advice) })
  expect(started).not.toHaveBeenCalled()
})

test.each<[string, object]>([
  ['-i prod.ts endpoints', { inventory: 'prod.ts' }],
  ['--json --inventory=up endpoints --for k3s', { inventory: 'up', json: true, for: 'k3s' }],
  ['certs -i prod.ts issue app --out=--yes', { inventory: 'prod.ts', out: '--yes' }],
  ['init --nodes a b c=10.0.0.3 --no-try', { nodes: 'a,b,c=10.0.0.3', try: false }],
  ['init --nodes a, b dr.ts', { nodes: 'a,b', inventory: 'dr.ts' }],
  ['logs --on=node1 node2 --since -1h', { on: 'node1,node2', since: '-1h' }],
  ['logs --since 10m prod.ts', { since: '10m', inventory: 'prod.ts' }],
  ['keys diff --at 14:02 app/config', { at: '14:02' }],
  ['keys diff UTC --at 14:02', { at: '14:02' }],
  ['keys diff --at 14:02 -- UTC', { at: '14:02' }],
  ['certs issue app --out=~/x -i ~/a.ts', { out: `${homedir()}/x`, inventory: `${homedir()}/a.ts` }],
  ['keys diff ~/ --from ~/a.db', { from: `${homedir()}/a.db` }],
  ['certs issue app --out ./~/x --cn ~/x', { out: './~/x', cn: '~/x' }],
  ['init --ssh-key ~/key', { sshKey: '~/key' }],
  ['exec --on node1 uptime', { on: 'node1' }],
  ['-v exec -- grep -v -h --version', { verbose: true }],
])('%s works', async (line, options) => {
  expect(await main(line.split(' '))).toBe(0)
  expect(started.mock.calls[0]).toContainEqual(expect.objectContaining(options))
  expect(printed.stderr).toBe('')
})

test('a switch after the command of exec gets a warning', async () => {
  expect(await main(['exec', 'dnf', 'upgrade', '-y'])).toBe(0)
  expect(printed.stderr).toContain('-y counts for etcd-deploy')
})

test.each<[string, object, string]>([
  ['certs issue app --out=', { out: '' }, '--out is empty'],
  ['endpoints --dir ~/c', { dir: `${homedir()}/c` }, 'another machine'],
  ['certs issue app --cn a --no-cn', { cn: false }, 'only --no-cn counts'],
  ['certs issue app --no-cn --cn=a', { cn: 'a' }, 'only --cn counts'],
])('%s works, with a warning', async (line, options, warning) => {
  expect(await main(line.split(' '))).toBe(0)
  expect(started.mock.calls[0]).toContainEqual(expect.objectContaining(options))
  expect(printed.stderr).toContain(warning)
})

test.each(['up -h inventory.ts', 'restart -h node1'])('%s prints help, and a warning', async (line) => {
  expect(await main(line.split(' '))).toBe(0)
  expect(printed).toEqual({ stdout: expect.stringContaining('Usage:'), stderr: expect.stringContaining('use --on') })
})

test.each([
  ['--on node1 node2 uptime', 2, /--on node1,node2 -- uptime\n.*: -- node2 uptime\n/],
  ['--rolling --on node1, node2 uptime', 2, /--on node1,node2 -- uptime\n/],
  ['node1 node2 -- df -h', 2, /--on node1,node2 -- df -h\n/],
  ['--on node1 -- node2 uptime', 0, /^$/],
  ['--on node1 node2 -- uptime', 2, /--on node1,node2 -- uptime\n/],
  ['--on node1 df -- -h', 0, /^$/],
  ['--on node1 ping node2', 0, /^$/],
])('exec %s exits with %i', async (line, code, message) => {
  const folder = mkdtempSync(join(tmpdir(), 'exec-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'inventory.json')
  writeFileSync(file, JSON.stringify(withNode({ address: '10.0.0.2' })))
  expect(await main(['exec', '-i', file, ...line.split(' ')])).toBe(code)
  expect(printed.stderr).toMatch(message)
  expect(started).toHaveBeenCalledTimes(code === 0 ? 1 : 0)
})

test.each(['version', '--version', '-V'])('%s prints the version', async (word) => {
  expect(await main([word])).toBe(0)
  expect(printed.stdout).toBe(`${ownVersion()}\n`)
})

test.each(['restart -h', 'member remove node3 -h', '--help up', 'exec -h', 'up --dry-run --help'])(
  '%s prints help',
  async (line) => {
    expect(await main(line.split(' '))).toBe(0)
    expect(printed.stdout).toContain('Usage:')
  },
)

test.each([
  ['status --deep', 'status --deep -i FILE'],
  ['certs export app --format p12 --password env:PW', 'certs export app --format p12 --password env:PW -i FILE'],
  ['certs export app --format p12 --password hunter2', 'certs export app --format p12 --password SOURCE -i FILE'],
  ['certs import-ca --p12 a.p12 --passphrase=hunter2', 'certs import-ca --p12 a.p12 --passphrase=SOURCE -i FILE'],
])('without an inventory, %s advises the same command with -i', async (line, advised) => {
  expect(await main(line.split(' '))).toBe(2)
  expect(printed.stderr).toContain(`name it: etcd-deploy ${advised}\n`)
})
