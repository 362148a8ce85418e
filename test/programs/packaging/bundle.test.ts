import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { isBuiltin } from 'node:module'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { createGunzip } from 'node:zlib'

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import type { Component } from '../../../packaging/sbom.ts'
import { usualRelease } from '../../lab/releases/versions.ts'

const run = promisify(execFile)
const repository = fileURLToPath(new URL('../../..', import.meta.url))
/** An installation without node_modules. */
const installed = mkdtempSync(join(tmpdir(), 'etcd-deploy-bundle-'))

beforeAll(async () => {
  await run(process.execPath, ['packaging/bundle.ts', join(installed, 'dist/bundle')], { cwd: repository })
  for (const part of ['bin', 'package.json']) cpSync(join(repository, part), join(installed, part), { recursive: true })
})
afterAll(() => rmSync(installed, { recursive: true, force: true }))

test('the program runs without node_modules', async () => {
  const inventory = join(installed, 'inventory.ts')
  writeFileSync(
    inventory,
    `import { defineInventory } from 'etcd-deploy'
export default defineInventory({ cluster: 'prod', version: '${usualRelease}', nodes: { a: { address: '10.0.0.1' } } })\n`,
  )
  const program = join(installed, 'bin/etcd-deploy.js')
  const { stdout } = await run(process.execPath, [program, 'inventory', '--json', inventory], { cwd: installed })
  expect(JSON.parse(stdout)).toMatchObject({ cluster: 'prod' })
})

// Node.js reserves about 10 GiB of addresses for each module of WebAssembly, unless the limit has no room for two of them.
if (process.platform === 'linux')
  test.each([8, 20])('with %i GB of virtual memory, the program loads TypeScript and connects', async (gigabytes) => {
    let connections = 0
    const host = createServer().on('connection', () => connections++)
    await once(host.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void host.close())
    const ssh = { port: (host.address() as AddressInfo).port, knownHosts: join(installed, 'known_hosts') }
    const inventory = { cluster: 'prod', version: usualRelease, nodes: { a: { address: '127.0.0.1' } }, ssh }
    const file = join(installed, 'limited.ts')
    writeFileSync(file, `export default ${JSON.stringify(inventory)}`)
    const command = [process.execPath, join(installed, 'bin/etcd-deploy.js'), 'exec', '-i', file, 'true']
    const limited = ['-c', `ulimit -v ${gigabytes}000000; exec "$@"`, 'sh', ...command]
    await expect(run('sh', limited, { env: { HOME: installed } })).rejects.toMatchObject({
      code: 1,
      stderr: expect.not.stringContaining('WebAssembly'),
    })
    expect(connections).toBeGreaterThan(0)
  })

test('every chunk imports only other chunks and what Node.js has', () => {
  const imported = globSync('dist/bundle/**/*.js', { cwd: installed }).flatMap((file) =>
    [...readFileSync(join(installed, file), 'utf8').matchAll(/^import .*?["']([^"'.][^"']*)["'];$/gm)].map(
      ([, id]) => id ?? '',
    ),
  )
  expect(imported).toContain('node:crypto')
  expect(imported.filter((id) => !isBuiltin(id))).toEqual([])
})

test('the chunk that every command loads, also --help, has no other packages than commander and the tiny leven', () => {
  const chunks = globSync('dist/bundle/chunks/program-*.js', { cwd: installed }).map((file) =>
    readFileSync(join(installed, file), 'utf8'),
  )
  const packages = (chunks.find((text) => text.includes('// src/cli/program.ts')) ?? '').matchAll(
    /^\/\/ .*node_modules\/([^/]+)/gm,
  )
  expect(new Set([...packages].map(([, name]) => name))).toEqual(new Set(['commander', 'leven']))
})

test('the chunk that `up` and `status` load has no code that reads a database', () => {
  const [common = ''] = globSync('dist/bundle/chunks/common-*.js', { cwd: installed })
  const text = readFileSync(join(installed, common), 'utf8')
  expect(text).toContain('// src/features/cluster/up.ts')
  expect(text.match(/^\/\/ src\/etcd\/snapshot\/(bbolt|run-job).*/gm)).toBeNull()
})

test.each(['snapshot-worker.js', 'age-worker.js'])('the thread of %s loads none of the large chunks', (worker) => {
  const files = new Set([join(installed, 'dist/bundle', worker)])
  for (const file of files)
    for (const [, path = ''] of readFileSync(file, 'utf8').matchAll(/^import .*?"(\.[^"]+)";$/gm))
      files.add(join(file, '..', path))
  expect(files.size).toBeGreaterThan(1)
  expect([...files].filter((file) => /\/chunks\/(common|program|status)-/.test(file))).toEqual([])
})

test('no chunk uses __dirname, which only CommonJS modules have', () => {
  const files = globSync('dist/bundle/**/*.js', { cwd: installed })
  expect(files.filter((file) => /\b__dirname\b/.test(readFileSync(join(installed, file), 'utf8')))).toEqual([])
})

test('the SBOM lists the same packages as the licences, with their versions', () => {
  const read = (file: string): string => readFileSync(join(installed, 'dist/bundle', file), 'utf8')
  const { serialNumber, components } = JSON.parse(read('sbom.cdx.json')) as {
    serialNumber: string
    components: Component[]
  }
  const licensed = read('licenses.txt')
    .split(`\n${'-'.repeat(80)}\n\n`)
    .flatMap((part) => /^\S+ \d+\.\d+\.\d+\S*(?=\n)/.exec(part) ?? [])
  expect(new Set(components.map(({ name, version }) => `${name} ${version}`))).toEqual(new Set(licensed))
  expect(components.map(({ purl }) => purl)).toContainEqual(expect.stringMatching(/^pkg:npm\/%40peculiar\/x509@\d/))
  expect(serialNumber).toMatch(/^urn:uuid:[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/)
})

test('npm run audit asks the registry about exactly the libraries of the SBOM', async () => {
  let asked: Record<string, string[]> = {}
  const registry = createServer((request, response) => {
    void json(request.pipe(createGunzip())).then((body) => {
      asked = body as typeof asked
      response.end('{}')
    })
  })
  await once(registry.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void registry.close())
  const url = `http://127.0.0.1:${(registry.address() as AddressInfo).port}`
  const flags = [`--registry=${url}`, '--noproxy=127.0.0.1', '--no-update-notifier', '--no-offline']
  await run('npm', ['run', 'audit', ...flags, '--', ...flags], { cwd: installed })
  const sbom = readFileSync(join(installed, 'dist/bundle/sbom.cdx.json'), 'utf8')
  const { components } = JSON.parse(sbom) as { components: Component[] }
  const audited = Object.entries(asked).flatMap(([name, versions]) => versions.map((each) => `${name} ${each}`))
  expect(new Set(audited)).toEqual(new Set(components.map(({ name, version }) => `${name} ${version}`)))
})

test('an error names the manual in this installation', async () => {
  const args = [join(installed, 'bin/etcd-deploy.js'), 'adopt', '--convert', '--state', 'yes']
  await expect(run(process.execPath, args, { cwd: tmpdir() })).rejects.toMatchObject({
    stderr: expect.stringContaining(join(installed, 'docs/')),
  })
})

test('the licences of the dependencies are beside the bundle', () => {
  const text = readFileSync(join(installed, 'dist/bundle/licenses.txt'), 'utf8')
  const { devDependencies } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8')) as {
    devDependencies: Record<string, string>
  }
  const mentioned = Object.keys(devDependencies).filter((name) => new RegExp(`^${name} \\d`, 'm').test(text))
  expect(mentioned).toEqual(expect.arrayContaining(['@peculiar/x509', 'commander', 'ssh2', 'undici', 'zod']))
  expect(mentioned).not.toContain('vitest')
  expect(text).toMatch(/^@zxcvbn-ts\/core \S+\n\nCopyright/m)
})
