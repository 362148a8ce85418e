import {
  copyFileSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { program } from '#cli/program.ts'
import { callable } from '#cli/unknown-command.ts'
import { wholeName } from '#session/command-options.ts'
import { runEtcdDeploy, type RunOptions } from '../instruments/run-cli.ts'
import { otherAddress, setAddresses } from '../lab/addresses.ts'
import { hostOutput, labHost, labReset, onHost, stateFiles, type NodeName } from '../lab/lab.ts'
import { mustRun } from '../lab/process.ts'
import { companyCa } from '../unit/pki/signer/company-ca.ts'
import { signByHand } from './signer/sign-by-hand.ts'
import { importNextCa } from './support/import-next-ca.ts'
import { hideHosts, nodesInFile, untilLeaderless } from './support/lost-hosts.ts'
import { markingPlaybook } from './support/marking-playbook.ts'
import { versionOn } from './support/releases.ts'
import { differing, servedSerials } from './support/served-certificates.ts'
import { newSite, tarballOf, type Site } from './support/site.ts'

// The life of one cluster, in which each command is used once. The directories beside this file test each of them in depth.
const hosts: NodeName[] = ['node1', 'node2', 'node3']
const used = new Set<string>()
let site: Site
let passphrase = ''

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts, tls: { mode: 'off' }, backup: { every: '6h' } })
})
afterAll(() => site.remove())

test('init writes an inventory for the hosts', async () => {
  const home = join(site.folder, 'home')
  mkdirSync(join(home, '.ssh'), { recursive: true })
  copyFileSync(stateFiles.knownHosts, join(home, '.ssh/known_hosts'))
  const nodes = hosts.map((name) => `${name}=${labHost(name).address}`).join(' ')
  const args = ['--cluster', 'test', '--etcd', '3.6.18', '--nodes', nodes, '--user', 'deploy', '--key', stateFiles.key]
  await run('init', args, { cwd: home, env: { HOME: home, SSH_AUTH_SOCK: undefined } })
  expect(await run('inventory', [], { cwd: home })).toContain(labHost('node3').address)
  expect(await run('completion', ['bash'])).toContain('etcd-deploy')
})

test('up forms the cluster that plan has shown, and tls enable secures it', async () => {
  await run('plan', ['--detailed-exitcode'], { codes: [4] })
  await run('up')
  await hostOutput('node1', 'etcdctl put kept yes')
  await run('tls enable', ['--yes', '--no-pause', '--no-snapshot'])
  site.edit({ tls: { mode: 'mutual' } })
  expect(await run('endpoints')).toContain(`https://${labHost('node1').address}:2379`)
  await run('plan', ['--detailed-exitcode'])
})

test('commands that look at the cluster name every member', async () => {
  await run('backup now')
  const outputs = {
    status: await run('status'),
    'member list': await run('member list'),
    space: await run('space'),
    // The verdict depends on the machine.
    check: await run('check', [], { codes: [0, 4] }),
    diagnose: await run('diagnose', [], { codes: [0, 4] }),
    logs: await run('logs'),
    exec: await run('exec', ['--', 'hostname']),
    'certs list': await run('certs list'),
    'backup list': await run('backup list'),
  }
  for (const [command, output] of Object.entries(outputs))
    for (const host of hosts) expect(output, command).toContain(host)
  expect(await run('history')).toMatch(/ done +\S+ +up\n.* done +\S+ +tls enable --no-pause --no-snapshot\n$/)
  await run('monitoring', ['--out', 'monitoring'])
  expect(globSync('monitoring/*', { cwd: site.folder })).not.toEqual([])
})

test('certificates are issued, exported, revoked and renewed', async () => {
  await run('certs issue', ['app', '--out', 'issued'])
  await run('certs export', ['app', '--format', 'pem', '--out', 'exported'])
  const [issued, exported] = ['issued', 'exported'].map((to) => readFileSync(join(site.folder, to, 'app.crt'), 'utf8'))
  expect(exported).toBe(issued)
  await run('certs revoke', ['app', '--yes'])
  expect(await run('certs list', ['--all', '--local'])).toMatch(/app .*revoked/)
  expect(await run('maintain', ['--dry-run', '--json'], { codes: [0, 4] })).toContain('"renew":[]')
  const before = await servedSerials(hosts)
  await run('rotate-certs')
  expect(differing(before, await servedSerials(hosts))).toHaveLength(2 * hosts.length)
})

test('members restart, stop and start, and a playbook runs', async () => {
  const before = await processes()
  await run('restart')
  for (const [index, pid] of (await processes()).entries()) expect(['', before[index]]).not.toContain(pid)
  await run('stop', ['--yes'])
  expect(await processes()).toEqual(['', '', ''])
  await run('start')
  writeFileSync(join(site.folder, 'mark.ts'), markingPlaybook)
  await run('run', ['./mark.ts'])
  await hostOutput('node3', 'test -e /run/marked')
  await expectData()
})

test('a member is replaced, removed and added', async () => {
  const before = await memberList()
  await run('member replace', ['node3', '--yes', '--no-snapshot'])
  expect(await memberList()).not.toEqual(before)
  await run('member remove', ['node3', '--yes', '--no-snapshot'])
  expect(await memberList()).toHaveLength(2)
  site.edit({})
  await run('member add', ['node3', '--yes'])
  await expectData()
})

test('a deleted key is found in the history and comes back', async () => {
  await hostOutput('node1', 'etcdctl del kept')
  const [, revision = ''] = /--revision (\d+)/.exec(await run('keys log', ['kept'])) ?? []
  expect(await run('keys get', ['kept', '--revision', revision])).toBe('yes')
  expect(await run('keys diff', ['--revision', revision], { codes: [4] })).toContain('deleted  kept')
  await run('keys restore', ['kept', '--revision', revision, '--yes'])
  await expectData()
})

test('deleted data comes back from a snapshot', async () => {
  const [name = ''] = /\d{4}[\dTZ-]+-node1/.exec(await run('backup list')) ?? []
  await run('backup fetch', [name, 'fetched.db'])
  await run('snapshot status', ['fetched.db'])
  await run('snapshot save', ['saved.db'])
  await run('snapshot test', ['saved.db'])
  await hostOutput('node1', 'etcdctl del kept')
  await run('snapshot restore', ['--replace', 'saved.db', '--yes', '--no-snapshot'])
  await expectData()
})

test('the cluster gets the next release, and a member another address', async () => {
  site.edit({ binaries: { file: await tarballOf('3.7.5') } })
  await run('upgrade', ['3.7.5', '--yes', '--no-snapshot'])
  for (const host of hosts) expect(await versionOn(host)).toBe('3.7.5')
  await setAddresses('node2', [labHost('node2').address, otherAddress('node2')])
  await run('change-ip', ['node2', otherAddress('node2'), '--yes', '--no-snapshot'])
  expect((await memberList()).join()).toContain(`https://${otherAddress('node2')}:2380`)
  await expectData()
})

test('one survivor is recovered, and admits only members at its peer port', async () => {
  const lost: NodeName[] = ['node2', 'node3']
  await hideHosts(lost)
  await Promise.all(lost.map((host) => hostOutput(host, 'pkill -KILL -x etcd; systemctl stop etcd')))
  await untilLeaderless('node1')
  await run('recover', ['--gone', lost.join(','), '--yes'])
  expect(nodesInFile(site)).toEqual(['node1'])
  await run('tls isolate-peers', ['--allow-downtime'])
  await expectData(['node1'])
})

test('authentication is turned on, gets a new key, and is turned off', async () => {
  const { node1 = {} } = site.inventory.nodes
  site.edit({ version: '3.7.5', nodes: { node1 }, auth: { roles: { viewer: { read: ['/app/'] } } } })
  await run('auth enable', ['--yes', '--allow-downtime'])
  expect(await run('auth list')).toMatch(/authentication is on[^]*viewer +read the prefix \/app\//)
  await run('auth rotate-key', ['--yes', '--allow-downtime'])
  await run('auth disable', ['--yes'])
  await expectData(['node1'])
})

test('a CA is imported, and down ends the cluster and keeps its data', async () => {
  await importNextCa(site)
  used.add('certs import-ca')
  await run('down', ['--yes'])
  expect((await onHost('node1', 'pgrep -x etcd')).stdout).toBe('')
  expect(await hostOutput('node1', 'ls -d /var/lib/etcd/member*')).toMatch(/^(\S+\/member\.\d{4}-\S+\n)+$/)
})

test('requests are written for a CA that keeps its key, and its answers are accepted', async () => {
  const ca = companyCa()
  site.edit({ tls: { ...site.inventory.tls, signer: { ca: ca.issuing } } })
  await run('certs request', ['--out', join(site.folder, 'requests')])
  signByHand(ca, site.folder)
  await run('certs accept', [join(site.folder, 'answers')])
})

test('adopt takes over an etcd that was set up by hand', async () => {
  await labReset(hosts)
  await startByHand('node1', await tarballOf('3.6.18'))
  const [home, { address }] = [join(site.folder, 'home'), labHost('node1')]
  passphrase = (await run('state passphrase', ['--generate'])).trim()
  const options = { cwd: home, env: { HOME: home, SSH_AUTH_SOCK: undefined, ETCD_STATE_PASSPHRASE: passphrase } }
  rmSync(join(home, 'inventory.ts'))
  const login = ['--user', 'deploy', '--key', stateFiles.key, '--sudo', 'yes']
  await run('adopt', [address, ...login, '--binaries', await tarballOf('3.6.18'), '--state', 'yes', '--yes'], options)
  expect(existsSync(join(home, 'inventory.ts'))).toBe(true)
  await run('adopt', ['--convert', '--yes', '--allow-downtime', '--no-snapshot'], options)
  await run('plan', ['--detailed-exitcode'], options)
  await expectData(['node1'])
})

test('the state is shared, fetched and given a new passphrase, and its copy restores the cluster', async () => {
  const [home, { address }] = [join(site.folder, 'home'), labHost('node1')]
  const env = { HOME: home, SSH_AUTH_SOCK: undefined, ETCD_STATE_PASSPHRASE: passphrase }
  const inNew = (name: string) => ({ cwd: mkdtempSync(join(site.folder, name)), env })
  const fetched = inNew('fetched')
  await run('state fetch', [`deploy@${address}`, '--key', stateFiles.key], fetched)
  await run('state passphrase', ['--new', 'env:ETCD_STATE_PASSPHRASE'], fetched)
  await run('state resolve', ['--keep', 'local'], fetched)
  const copies = mkdtempSync(join(site.folder, 'copies'))
  const copy = join(copies, 'main-2026-11-21T06-00-00Z-node1')
  await run('snapshot save', [`${copy}.db`], fetched)
  const sealed = await hostOutput('node1', 'base64 /var/lib/etcd-deploy/*.shared/main.age')
  writeFileSync(`${copy}.state.age`, Buffer.from(sealed, 'base64'))
  await labReset(['node1'])
  await run('state restore', [copies, '--yes'], inNew('restored'))
  expect(await hostOutput('node1', 'etcdctl-etcd-main get kept --print-value-only')).toBe('yes\n')
})

test('no command was left out', () => {
  const commands = callable(program('0.0.0', () => {})).map((each) => wholeName(each).replace('etcd-deploy ', ''))
  expect(commands.filter((command) => !used.has(command))).toEqual([])
})

/** Runs a command as a person does, in the directory of the inventory. Returns stdout. */
async function run(
  command: string,
  args: readonly string[] = [],
  { codes = [0], env, ...options }: Partial<RunOptions> & { codes?: number[] } = {},
): Promise<string> {
  used.add(command)
  const { code, stdout, stderr } = await runEtcdDeploy([...command.split(' '), ...args], {
    cwd: site.folder,
    timeoutMs: 150_000,
    env: { ...site.env, ...env },
    ...options,
  })
  expect(codes, `${command}:\n${stdout}${stderr}`).toContain(code)
  return stdout
}

async function expectData(on: readonly NodeName[] = hosts): Promise<void> {
  for (const host of on) expect(await hostOutput(host, 'etcdctl get kept --print-value-only'), host).toBe('yes\n')
}

function processes(): Promise<string[]> {
  return Promise.all(hosts.map(async (host) => (await onHost(host, 'pgrep -x etcd')).stdout))
}

async function memberList(): Promise<string[]> {
  return (await hostOutput('node1', 'etcdctl member list')).trim().split('\n')
}

async function startByHand(host: NodeName, tarball: string): Promise<void> {
  const { address, container } = labHost(host)
  await mustRun('docker', ['cp', tarball, `${container}:/root/etcd.tar.gz`])
  const unit = `[Service]
Type=notify
ExecStart=/usr/bin/etcd --name ${host} --data-dir /var/lib/etcd --listen-client-urls http://0.0.0.0:2379 \\
  --advertise-client-urls http://${address}:2379 --listen-peer-urls http://${address}:2380 \\
  --initial-advertise-peer-urls http://${address}:2380 --initial-cluster ${host}=http://${address}:2380
[Install]
WantedBy=multi-user.target
`
  const script = `set -e
tar -xzf /root/etcd.tar.gz -C /usr/bin --strip-components=1 --wildcards '*/etcd' '*/etcdctl'
cat >/etc/systemd/system/by-hand.service
systemctl enable --now by-hand
etcdctl put kept yes`
  await hostOutput(host, script, unit)
}
