import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

import { afterAll, beforeAll, expect, test } from 'vitest'

import manifest from '../../../package.json' with { type: 'json' }
import type { Architecture } from '../../../packaging/architectures.ts'
import { downloadNode } from '../../../packaging/node-runtime.ts'
import { writeTree } from '../../../packaging/tree.ts'
import { isPackaged } from '../../gate/where-run.ts'
import { docker } from '../../lab/docker.ts'
import { hostOutput, labHost, labReset, onHost, stateFiles } from '../../lab/lab.ts'
import { mustRun, run } from '../../lab/process.ts'
import { unpackedPackages } from '../../lab/releases/unpacked.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { installPackages } from '../clients/programs.ts'
import { newSite, fetchTarball } from '../support/site.ts'

/** The controller is a host without Node.js, on which the user may not write to the installation. */
const controller = 'node2'
const member = labHost('node1')
const repository = join(import.meta.dirname, '../../..')
const architecture = process.arch as Architecture
const folder = mkdtempSync(join(tmpdir(), 'etcd-deploy-installed-'))
const version = usualRelease

const inventory = `import { readFileSync } from 'node:fs'
import { defineInventory, type Inventory } from 'etcd-deploy'

const nodes: Inventory['nodes'] = { node1: { address: readFileSync('/srv/address', 'utf8').trim() } }
export default defineInventory({
  cluster: 'installed',
  version: '${version}',
  nodes,
  ssh: { user: 'deploy', key: process.env.KEY ?? '/srv/key', knownHosts: '/srv/known_hosts', agent: false, sudo: true },
  binaries: { file: '/srv/etcd.tar.gz' },
})
`

beforeAll(async () => {
  await labReset([controller])
  await copyTo(await fetchTarball(version), '/srv/etcd.tar.gz')
  await hostOutput(controller, 'cat >/srv/known_hosts', readFileSync(stateFiles.knownHosts, 'utf8'))
  await hostOutput(controller, 'cat >/srv/key && chmod 600 /srv/key', readFileSync(stateFiles.key, 'utf8'))
  await hostOutput(controller, 'cat >/srv/address', member.address)
  expect((await onHost(controller, 'command -v node')).stdout).toBe('')
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))

async function copyTo(file: string, place: string): Promise<void> {
  const { code, stderr } = await docker(['cp', file, `${labHost(controller).container}:${place}`])
  expect(code, stderr).toBe(0)
}

/** Creates a cluster with the program at this path, as a user who owns only the inventory. */
async function expectUp(program: string): Promise<void> {
  await labReset(['node1'])
  await hostOutput(controller, 'rm -rf /srv/site && mkdir /srv/site && cat >/srv/site/inventory.ts', inventory)
  await hostOutput(controller, 'chown -R deploy: /srv/site /srv/key')
  const type = (args: string) => onHost(controller, `cd /srv/site && runuser -u deploy -- ${program} ${args} 2>&1`)
  const created = await type('up --yes')
  expect(created.code, created.stdout).toBe(0)
  const again = await type('status')
  expect(again.code, again.stdout).toBe(0)
}

/** Creates a cluster from this machine with a program that npm has installed. No package is near the inventory. */
async function expectUpHere(program: string): Promise<void> {
  await labReset(['node1'])
  const site = await newSite({ nodes: ['node1'] })
  try {
    const type = (...args: string[]) => run(program, args, { cwd: site.folder, env: site.env })
    expect((await type('--version')).stdout).toBe(`${manifest.version}\n`)
    const created = await type('up', '--yes')
    expect(created.code, created.stderr).toBe(0)
    expect(created.stderr).not.toContain('missing')
    expect(created.stderr.split('\n').length, created.stderr).toBeLessThan(25)
    const again = await type('status')
    expect(again.code, again.stdout + again.stderr).toBe(0)
  } finally {
    site.remove()
  }
}

/** Returns a file that `npm run package` has written from the present program. */
async function builtPackage(pattern: string): Promise<string> {
  const [file] = globSync(join(repository, 'packages', pattern))
  if (file !== undefined && (await isPackaged())) return file
  throw new Error(`packages/ has no ${pattern} of this program; build it first: npm run package`)
}

test('the directory tree of all packages runs from any place, and names a missing library', async () => {
  const node = await downloadNode(architecture, folder)
  await mustRun('npm', ['pack', '--ignore-scripts', '--pack-destination', folder], { cwd: repository })
  const [npmPackage = ''] = globSync(join(folder, '*.tgz'))
  await writeTree(join(folder, 'tree'), { architecture, npmPackage, node })
  await copyTo(join(folder, 'tree'), '/opt/any place')
  await hostOutput(controller, 'chown -R root: "/opt/any place"')
  const program = "'/opt/any place/bin/etcd-deploy'"
  expect(await onHost(controller, `${program} --version`)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('apt install libatomic1'),
  })
  await installPackages(controller, ['libatomic1'])
  await expectUp(program)
})

test('the npm package installs the command and its man page', async () => {
  const file = await builtPackage('*.tgz')
  const prefix = join(folder, 'global')
  await mustRun('npm', ['install', '--global', '--offline', '--prefix', prefix, file], { cwd: folder })
  expect(readFileSync(join(prefix, 'share/man/man1/etcd-deploy.1'), 'utf8')).toContain(manifest.version)
  await expectUpHere(join(prefix, 'bin/etcd-deploy'))
})

test.each([
  ['in a project', [], 'node_modules/.bin'],
  ['globally', ['--global', '--prefix', join(folder, 'globally')], 'bin'],
])('npm builds the last commit from a Git URL, and installs it %s', { timeout: 600_000 }, async (how, flags, bin) => {
  const project = join(folder, how)
  mkdirSync(project)
  writeFileSync(join(project, 'package.json'), '{}')
  const commit = (await mustRun('git', ['rev-parse', 'HEAD'], { cwd: repository })).trim()
  // The build must not find the tools of this clone.
  const PATH = (process.env['PATH'] ?? '')
    .split(':')
    .filter((each) => !each.includes('node_modules'))
    .join(':')
  const url = `git+${pathToFileURL(repository).href}#${commit}`
  await mustRun('npm', ['install', '--prefer-offline', ...flags, url], { cwd: project, env: { PATH } })
  await expectUpHere(join(project, bin, 'etcd-deploy'))
})

test('the tar.gz runs where it was unpacked', async () => {
  const file = await builtPackage(`*-linux-${architecture}.tar.gz`)
  await copyTo(file, '/opt/packed.tar.gz')
  await hostOutput(controller, 'mkdir /opt/unpacked && tar -xzf /opt/packed.tar.gz -C /opt/unpacked')
  await expectUp('/opt/unpacked/*/bin/etcd-deploy')
})

test('the .deb installs the command', async () => {
  const file = await builtPackage(`*_${architecture === 'x64' ? 'amd64' : 'arm64'}.deb`)
  await copyTo(file, '/opt/etcd-deploy.deb')
  await hostOutput(controller, 'dpkg -i /opt/etcd-deploy.deb')
  expect(await hostOutput(controller, 'dpkg-deb --field /opt/etcd-deploy.deb Depends')).toContain('libatomic1')
  expect(await hostOutput(controller, 'dpkg -L etcd-deploy')).toContain('/usr/share/man/man1/etcd-deploy-up.1.gz')
  await expectUp('etcd-deploy')
  await hostOutput(controller, 'dpkg -r etcd-deploy && ! test -e /usr/lib/etcd-deploy')
})

test('the .rpm installs the command', async ({ skip }) => {
  const file = await builtPackage(`*.${architecture === 'x64' ? 'x86_64' : 'aarch64'}.rpm`)
  const libraries =
    'librpm9 librpmio9 libpopt0 liblua5.3-0 libsqlite3-0 libarchive13 libxml2 libicu72 libmagic1 libelf1 libdw1 libgomp1'
  const tools = await unpackedPackages('rpm', [
    'rpm',
    'rpm-common',
    'librpmbuild9',
    'librpmsign9',
    'libfsverity0',
    ...libraries.split(' '),
  ])
  if ('reason' in tools) return skip(`rpm: ${tools.reason}`)
  await copyTo(tools.folder, '/opt/rpm')
  await copyTo(file, '/opt/etcd-deploy.rpm')
  const env = 'LD_LIBRARY_PATH=$(echo /opt/rpm/usr/lib/*-linux-gnu) RPM_CONFIGDIR=/opt/rpm/usr/lib/rpm'
  // The host's own libraries are not in the database of rpm.
  await hostOutput(
    controller,
    `${env} /opt/rpm/usr/bin/rpm -i --nodeps --dbpath /opt/rpm-database /opt/etcd-deploy.rpm`,
  )
  const needs = await hostOutput(controller, `${env} /opt/rpm/usr/bin/rpm -qpR /opt/etcd-deploy.rpm`)
  expect(needs).toContain('libatomic.so.1()(64bit)')
  await expectUp('etcd-deploy')
})
