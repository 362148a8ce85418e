// Lets earlier commits write the fixtures on the lab: node test/stored-data/write-fixtures.ts NAME…
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { Agent, get } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import pLimit from 'p-limit'

import { openPki } from '#pki/open.ts'
import { writeFiles } from '../found/on-hosts.ts'
import { buildReleasedProgram } from '../instruments/released-program.ts'
import type { Run, RunOptions } from '../instruments/run-cli.ts'
import { siteOf } from '../integration/adoption/found-site.ts'
import { prepareHosts, runUnit, singleMemberFlags, useLabRelease } from '../integration/adoption/hand-made.ts'
import { newSite } from '../integration/support/site.ts'
import { hostOutput, labHost, labReset, labUp, stateFiles, type NodeName } from '../lab/lab.ts'
import { companyCa } from '../unit/pki/signer/company-ca.ts'
import { adopters, clusterName, passwords, statePassphrase, writers, type Store, type Writer } from './writers.ts'

const memberHosts: NodeName[] = ['node1', 'node2', 'node3', 'node4', 'node5']
/** All hosts are one project of Docker Compose. */
const oneResetAtATime = pLimit(1)

const jobs = new Map([
  ...writers.map((writer) => [writer.name, (host: NodeName, to: string) => deploy(writer, host, to)] as const),
  ...adopters.map(
    (writer) => [`${writer.name}-adopted`, (host: NodeName, to: string) => adopt(writer, host, to)] as const,
  ),
])
const wanted = process.argv.slice(2)
if (wanted.length === 0 || !wanted.every((name) => jobs.has(name)))
  throw new Error(`name some of these fixtures: ${[...jobs.keys()].join(' ')}`)

await labUp({ hosts: 5 })
await Promise.all(
  memberHosts.map(async (host) => {
    for (let name = wanted.shift(); name !== undefined; name = wanted.shift()) await writeFixture(name, host)
  }),
)
process.exit()

async function writeFixture(name: string, host: NodeName): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'fixture-'))
  try {
    await jobs.get(name)?.(host, folder)
    const archive = join(import.meta.dirname, 'fixtures', `${name}.tar.gz`)
    execFileSync('tar', ['--sort=name', '--hard-dereference', '-I', 'gzip -9n', '-cf', archive, '-C', folder, '.'])
    console.log(`${name}: written`)
  } catch (error) {
    console.error(`${name}:`, error)
    process.exitCode = 1
  } finally {
    rmSync(folder, { recursive: true })
  }
}

/** Takes a cluster of one member through all that the commit can store. README.md describes the result. */
async function deploy({ commit, stores }: Writer, host: NodeName, fixture: string): Promise<void> {
  const has = (store: Store): boolean => stores.includes(store)
  const [program] = await Promise.all([buildReleasedProgram(commit), oneResetAtATime(() => labReset([host]))])
  const clients = { app: { cn: 'app' }, retired: { cn: 'retired' } }
  const site = await newSite({
    cluster: clusterName,
    nodes: [host],
    tls: { clients },
    ...(has('backup') && { backup: { every: '6h' } }),
    ...(has('journal') && { backup: { every: '6h', journal: '1m', copyWith: ['cp', '{file}', '/mnt/{name}'] } }),
    ...(has('users') && {
      auth: {
        roles: { db: { readWrite: ['/db/'] } },
        users: { db: { roles: ['db'], password: { env: 'DB_PASSWORD' } } },
      },
    }),
  })
  const env = { DB_PASSWORD: passwords.first, STATE_PASSPHRASE: statePassphrase }
  const attempt = (command: string | string[], options?: Partial<RunOptions>): Promise<Run> =>
    site.run(command, { program, env, cwd: site.folder, timeoutMs: 300_000, ...options })
  const run = (command: string | string[]): Promise<Run> => succeeded(attempt(command))
  const keepOutput = async (command: string): Promise<void> =>
    keep(fixture, `printed/${command}.json`, (await run(command)).stdout)

  const signer = has('signer') ? newSigner('Test fixture') : undefined
  if (signer) site.edit({ tls: { clients, signer } })
  await run('up')
  await run(['certs revoke', 'retired', '--reason', 'keyCompromise', '--yes'])
  site.edit({ tls: { ...site.inventory.tls, clients: { app: clients.app } } })

  // Revisions 2 and 3 are in the snapshot and the backup. The later ones are only in the journal.
  await hostOutput(host, 'etcdctl put /app/a first && etcdctl put /app/b second')
  await run(['snapshot save', join(fixture, 'snapshot.db')])
  if (has('backup')) await run('backup now')
  const lease = '$(etcdctl lease grant 86400 | cut -d " " -f 2)'
  await hostOutput(host, `etcdctl del /app/a && etcdctl put /app/b changed && etcdctl put /lock held --lease=${lease}`)
  if (has('undo file')) await run(['keys restore', '/app/', '--revision', '3', '--overwrite', '--yes'])
  if (has('journal')) await hostOutput(host, 'systemctl start etcd-backup-journal')
  if (has('recording')) await attempt(['diagnose', '--out', join(fixture, 'recording.json')])

  // Shared state comes late, because its encryption slows each command.
  if (has('shared state')) {
    site.edit({ state: { passphrase: { env: 'STATE_PASSPHRASE' } } })
    env.DB_PASSWORD = passwords.second
    await run(['up', '--yes'])
  }

  // A rotation to another signer keeps its requests and their answers in pki/.
  if (signer) site.edit({ tls: { ...site.inventory.tls, signer: newSigner('Next test fixture') } })
  // The pause notes the connection of this client.
  const stopClient = has('client notes') ? await startClient(host, site.pki) : undefined
  const rotate = ['rotate-certs', '--ca', '--allow-downtime', '--yes']
  await run(rotate)
  if (has('second pause')) await run([...rotate, '--continue'])
  stopClient?.()

  await keepOutput('certs list')
  if (has('backup')) await keepOutput('backup list')
  if (has('history')) await keepOutput('history')
  keep(fixture, 'inventory.json', JSON.stringify(site.inventory))
  copy(site.folder, ['pki', '.etcd-deploy'], join(fixture, 'controller'))
  await keepHost(host, join(fixture, 'host'))

  if (has('restore record')) {
    const restore = ['snapshot restore', join(fixture, 'snapshot.db'), '--replace', '--yes', '--no-snapshot']
    const killed = await attempt(restore, { killAfter: '"record-written"' })
    if (killed.signal === null) throw new Error(`the restore has written no record:\n${killed.stdout}`)
    copy(join(site.folder, '.etcd-deploy'), [`${clusterName}.operation.json`], join(fixture, 'restoring'))
    keep(fixture, 'restoring/operation.json', await hostOutput(host, 'cat /var/lib/etcd-deploy/etcd/operation.json'))
  }
  site.remove()
}

/** Converts a member that was set up by hand. */
async function adopt({ commit }: Writer, host: NodeName, fixture: string): Promise<void> {
  const [program] = await Promise.all([buildReleasedProgram(commit), oneResetAtATime(() => prepareHosts([host]))])
  await writeFiles(host, { '/etc/systemd/system/etcd.service.d/account.conf': '[Service]\nUser=etcd' })
  await runUnit(host, 'etcd', { service: `Type=notify\nExecStart=/usr/local/bin/etcd ${singleMemberFlags(host)}` })
  const site = siteOf({ endpoints: [] }, [host])
  site.useProgram(program)
  await succeeded(site.run('adopt', labHost(host).address, '--key', stateFiles.key))
  await useLabRelease(site)
  await succeeded(site.run('adopt --convert --yes --allow-downtime --no-snapshot'))
  await keepHost(host, join(fixture, 'host'))
  site.remove()
}

function newSigner(name: string): { ca: string; signWith: string[] } {
  const ca = companyCa(name)
  return { ca: ca.issuing, signWith: ca.signWith() }
}

/** Keeps one connection to the member, also after a restart. Returns the function that ends it. */
async function startClient(host: NodeName, pki: string): Promise<() => void> {
  const store = await openPki(pki, clusterName)
  const app = store?.leaf('app', 'client')
  const tls = { ca: store?.ca().pem, cert: app?.certificate.pem, key: app?.key.reveal() }
  const agent = new Agent({ ...tls, keepAlive: true, maxSockets: 1 })
  const url = `https://${labHost(host).address}:2379/version`
  const timer = setInterval(() => get(url, { agent }, (answer) => answer.resume()).on('error', () => {}), 300)
  return () => {
    clearInterval(timer)
    agent.destroy()
  }
}

async function succeeded(running: Promise<Run>): Promise<Run> {
  const run = await running
  if (run.code !== 0) throw new Error(`exit code ${run.code}:\n${run.stdout.slice(-3000)}${run.stderr}`)
  return run
}

/** Leaves out etcd's data, and the programs and scripts, which `up` replaces without reading them. */
async function keepHost(host: NodeName, to: string): Promise<void> {
  const paths = 'etc/etcd* etc/systemd/system/etcd* var/lib/etcd-deploy var/log/etcd-deploy var/backups/etcd mnt'
  const pack = `cd / && tar -cz --ignore-failed-read --exclude='*.sh' ${paths} 2>/dev/null | base64`
  mkdirSync(to)
  execFileSync('tar', ['-xzp', '--no-same-owner', '-C', to], {
    input: Buffer.from(await hostOutput(host, pack), 'base64'),
  })
}

function copy(from: string, names: readonly string[], to: string): void {
  mkdirSync(to)
  execFileSync('cp', ['-a', ...names.map((name) => join(from, name)).filter((path) => existsSync(path)), to])
}

function keep(fixture: string, path: string, text: string): void {
  mkdirSync(join(fixture, path, '..'), { recursive: true })
  writeFileSync(join(fixture, path), text)
}
