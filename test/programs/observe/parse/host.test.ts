import { spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, openSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import type { HostReading } from '#engine/playbook.ts'
import { runBlocks } from '#host/shell/run.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasCompleteData } from '#observe/data/member-data.ts'
import { readHost } from '#observe/parse/host.ts'
import { hostProbe } from '#observe/probe/host.ts'
import type { ObservedHost, ReachedHost } from '#observe/state.ts'
import { coded } from '../../../facts.ts'
import { interpreters, localShell, runOptions } from '../../../unit/host/local-shell.ts'
import { cluster } from '../../../unit/observe/samples.ts'

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'read-host-'))
  mkdirSync(join(folder, 'data', 'member', 'snap'), { recursive: true })
})
afterEach(() => rmSync(folder, { recursive: true }))

/** A cluster whose paths are on this machine. */
function local(): Cluster {
  const paths = { bin: join(folder, 'bin'), config: join(folder, 'config'), data: join(folder, 'data') }
  return { ...cluster({ service: { name: 'etcd-that-is-not-here' } }), paths }
}

function reading(stdout: string, code = 0): HostReading {
  return { kind: 'read', startedAtMs: 1, endedAtMs: 2, outputs: { host: { code, stdout, firstLineAtMs: 2 } } }
}

interface Looking {
  before?: ReachedHost
  systemctl?: string
  /** Shell functions that replace further programs. */
  functions?: string
}

async function look(interpreter: string, of: Cluster, looking: Looking = {}): Promise<ReachedHost> {
  const observed = await tryToLook(interpreter, of, looking)
  if (observed.kind !== 'reached') throw observed.error
  return observed
}

async function tryToLook(
  interpreter: string,
  of: Cluster,
  { before, systemctl = 'echo LoadState=not-found; echo Version=252', functions = '' }: Looking,
): Promise<ObservedHost> {
  const [node] = of.nodes
  if (node === undefined) throw new Error('no node')
  const { script } = hostProbe(of, node, before)
  const text = `systemctl() { ${systemctl}; }\n${functions}\n${script.text}`
  const { blocks } = await runBlocks(localShell({ interpreter }), [{ ...script, text }], runOptions())
  // On a host, the script runs as root, but the tests may run as any user.
  const asRoot = (blocks[0]?.stdout ?? '').replace(/^#@ login\n\d+$/m, '#@ login\n0')
  return readHost(of, reading(asRoot, blocks[0]?.code))
}

describe.skipIf(process.platform !== 'linux').each(interpreters)('a host read by %s', (interpreter) => {
  test.each([
    ['0000000000000000-0000000000000000.wal', false],
    ['0.tmp', true],
  ])('finds log files if the log directory contains %s', async (file, hasNoLog) => {
    const of = local()
    mkdirSync(join(folder, 'data', 'member', 'wal'))
    writeFileSync(join(folder, 'data', 'member', 'wal', file), '')
    const observed = await look(interpreter, of)
    expect(observed).toMatchObject({ hasNoLog, logIds: undefined })
    expect(hasCompleteData(clusterOn(of, 'node1'), observed)).toBe(!hasNoLog)
  })

  test('notices a deleted log file that the member has open, although a newer one exists', async () => {
    const [older, newer] = [join(folder, '0-0.wal'), join(folder, '1-9.wal')]
    const member = spawn('sleep', ['60'], { stdio: ['ignore', openSync(older, 'w'), openSync(newer, 'w')] })
    onTestFinished(() => void member.kill())
    const isDeleted = async () =>
      (await look(interpreter, local(), { systemctl: `echo MainPID=${member.pid}` })).process?.dataIsDeleted
    expect(await isDeleted()).toBeUndefined()
    rmSync(older)
    expect(await isDeleted()).toBe(true)
  })

  test('names the required units that are missing or masked', async () => {
    const of = local()
    const dropIn = ['Requires=here.service a\\x2db.mount masked.service silent.service']
    const systemctl = `case $* in *here.service) echo LoadState=loaded ;; *'a\\x2db.mount') echo LoadState=not-found ;;
      *masked.service) echo LoadState=masked ;; *silent.service) return 1 ;; *) echo Version=252 ;; esac`
    const { unloadedUnits = [] } = await look(interpreter, { ...of, service: { ...of.service, dropIn } }, { systemctl })
    expect(Object.fromEntries(unloadedUnits)).toEqual({ 'a\\x2db.mount': 'not-found', 'masked.service': 'masked' })
  })

  test('reports the error of a systemd that does not answer', async () => {
    const systemctl = 'echo "Failed to connect to bus: Connection refused" >&2; return 1'
    expect(await tryToLook(interpreter, local(), { systemctl, functions: 'sleep() { :; }' })).toMatchObject({
      kind: 'unreachable',
      error: coded('systemd-silent', 'Connection refused'),
    })
  })

  test('asks systemd again after one failure', async () => {
    const systemctl = `mkdir ${folder}/asked 2>/dev/null && return 1; echo Version=252`
    expect(await look(interpreter, local(), { systemctl, functions: 'sleep() { :; }' })).toMatchObject({ systemd: 252 })
  })

  test.each(['stat', 'grep', 'ip', 'getent'])('counts as not read if %s fails', async (program) => {
    const functions = `${program}() { echo '${program}: Input/output error' >&2; return 1; }`
    expect(await tryToLook(interpreter, local(), { functions })).toMatchObject({
      kind: 'unreachable',
      error: coded('host-unreadable', `${program}: Input/output error`),
    })
  })

  test('reports why the probe has ended early', async () => {
    const functions = 'uname() { echo "cannot fork" >&2; return 2; }'
    expect(await tryToLook(interpreter, local(), { functions })).toMatchObject({
      error: coded('host-unreadable', 'cannot fork'),
    })
  })

  test('keeps the error of a query that commands can do without, and has no value for it', async () => {
    const functions = `stat() { [ "$1" != -f ] || { echo 'stat: Stale file handle' >&2; return 1; }; command stat "$@"; }`
    const { failedQueries, space } = await look(interpreter, local(), { functions })
    expect({ failedQueries, space }).toEqual({ failedQueries: ['stat: Stale file handle'], space: new Map() })
  })

  test('takes neither missing files nor warnings for failures', async () => {
    const warning = "ERROR: ld.so: object '/a.so' from /etc/ld.so.preload cannot be preloaded: ignored."
    const functions = `stat() { echo "${warning}" >&2; command stat "$@"; }`
    const { failedQueries, space, systemSpace, mounts } = await look(interpreter, local(), { functions })
    expect(failedQueries).toBeUndefined()
    expect(space.get(join(folder, 'data'))?.freeKiB).toBeGreaterThan(0)
    expect(systemSpace?.has('/run')).toBe(true)
    expect(mounts).toContain('/proc')
  })

  test('has all its facts', async () => {
    const of = local()
    mkdirSync(of.paths.config)
    writeFileSync(join(of.paths.config, 'own.conf'), 'x')
    const observed = await look(interpreter, of)
    expect(observed).toMatchObject({ kernel: 'Linux', dataEntries: ['member'], configEntries: ['own.conf'] })
    expect(observed.files.get(join(folder, 'data'))?.type).toBe('directory')
    expect(Math.abs(observed.clock.hostMs - Date.now())).toBeLessThan(20_000)
    for (const { address } of observed.addresses) expect(address).toMatch(/^[0-9a-f.:]+$/)
  })

  test('has its CRL in base64', async () => {
    const of = local()
    const { tlsDir, clientCrl } = layoutOf(of)
    mkdirSync(tlsDir, { recursive: true })
    const list = Buffer.from([0x30, 0x00, 0x0a, 0xff, 0x3a, ...Array<number>(100).fill(7)])
    writeFileSync(clientCrl, list)
    const { text = '' } = (await look(interpreter, of)).files.get(clientCrl) ?? {}
    expect(Buffer.from(text, 'base64')).toEqual(list)
  })

  test('has the variables of a file that a new drop-in names with a specifier', async () => {
    const [dropIn, file] = [join(folder, 'own.conf'), join(folder, 'etcd-that-is-not-here.env')]
    writeFileSync(dropIn, `[Service]\nUser=etcd\nEnvironmentFile=-${folder}/%N.env\n`)
    writeFileSync(file, 'ETCD_UNSAFE_NO_FSYNC=true\n')
    const { added } = await look(interpreter, local(), { systemctl: `echo "DropInPaths=${dropIn}"` })
    expect(added.environmentFiles).toEqual([{ path: file, text: 'ETCD_UNSAFE_NO_FSYNC=true\n' }])
  })

  test("has the variables of systemd's own environment, without the passwords of URLs", async () => {
    const systemctl = `printf 'Version=252\\nEnvironment=A=b ETCD_PROXY=http://me:hidden@proxy:3128\\n'`
    const { systemd, added } = await look(interpreter, local(), { systemctl })
    expect({ systemd, environment: added.environment }).toEqual({
      systemd: 252,
      environment: { ETCD_PROXY: 'http://@proxy:3128' },
    })
  })

  test('does not read a program instead of a text file', async () => {
    const of = local()
    const { env } = layoutOf(of)
    mkdirSync(of.paths.config)
    writeFileSync(env, Buffer.concat([Buffer.from('\u007FELF\0\n'), Buffer.alloc(100_000, 'x\n')]))
    const { files } = await look(interpreter, of)
    expect(files.get(env)?.size).toBe(100_006)
    expect(files.get(env)?.text).toBeUndefined()
  })

  test.each(['EnvironmentFile', 'EnvironmentFiles'])(
    'has the variables of files that systemd lists as %s',
    async (key) => {
      const [dropIn, file] = [join(folder, 'own.conf'), join(folder, 'own.env')]
      writeFileSync(dropIn, '[Service]\nEnvironmentFile=%T/own.env\n')
      writeFileSync(file, 'ETCD_NAME=other\nPASSWORD=hidden\n')
      const systemctl = `printf '%s\\n' "DropInPaths=${dropIn}" "${key}=${file} (ignore_errors=no)"`
      const { added } = await look(interpreter, local(), { systemctl })
      expect(added.environmentFiles).toEqual([{ path: file, text: 'ETCD_NAME=other\n' }])
    },
  )

  test('does not read constant facts a second time', async () => {
    const of = local()
    const first = await look(interpreter, of)
    const told = { ...first, systemd: 219, hostNames: ['told-before', 'told-before.example.com'] }
    const { systemd, hostNames, kernel, addresses } = await look(interpreter, of, { before: told })
    expect({ systemd, hostNames }).toEqual({ systemd: 219, hostNames: told.hostNames })
    expect({ kernel, addresses }).toEqual({ kernel: 'Linux', addresses: first.addresses })
  })

  test('does not mistake a file for a section of the same name', async () => {
    writeFileSync(join(folder, 'data', '#@ unit'), '')
    expect((await look(interpreter, local())).dataEntries).toEqual(['#@ unit', 'member'])
  })

  test('lists hidden files and broken links, and keeps each name on one line', async () => {
    for (const name of ['.a', '..b', 'c\n#@ unit']) writeFileSync(join(folder, 'data', name), '')
    symlinkSync('missing', join(folder, 'data', 'link'))
    expect((await look(interpreter, local())).dataEntries).toEqual(['.a', '..b', 'c?', 'link', 'member'])
  })

  test('has the sockets and the open data of another etcd', async () => {
    const server = createServer().listen(0, '127.0.0.1')
    onTestFinished(() => void server.close())
    await new Promise((resolve) => server.once('listening', resolve))
    const socket = (server as unknown as { _handle: { fd: number } })._handle.fd
    const address = server.address()
    const port = typeof address === 'object' ? address?.port : undefined
    symlinkSync('/bin/sh', join(folder, 'etcd'))
    writeFileSync(join(folder, 'data', 'member', 'snap', 'db'), '')
    const db = openSync(join(folder, 'data', 'member', 'snap', 'db'), 'r')
    const child = spawn(join(folder, 'etcd'), ['-c', 'read x'], { stdio: ['pipe', 'ignore', 'ignore', socket, db] })
    onTestFinished(() => void child.kill('SIGKILL'))
    await new Promise((resolve) => child.once('spawn', resolve))
    const { others } = await look(interpreter, local())
    expect(others.find(({ pid }) => pid === String(child.pid))).toMatchObject({
      listening: [{ address: '127.0.0.1', port }],
      folders: [join(folder, 'data', 'member')],
    })
  })
})

test('an SSH user without root cannot read a host', () => {
  const observed = readHost(local(), reading('#@ clock\n1\n#@ login\n1000\n'))
  expect(observed).toMatchObject({
    kind: 'unreachable',
    error: { message: expect.stringMatching(/not root/), answered: '1000' },
  })
})

test('refuses output in which a section appears twice', () => {
  const plain = '#@ system\nLinux\nx86_64\n252\n#@ unit\nActiveState=inactive\n'
  expect(readHost(cluster(), reading(plain))).toMatchObject({ kind: 'reached', unit: { active: 'inactive' } })
  expect(readHost(cluster(), reading(`${plain}#@ fstab\n#@ unit\nActiveState=active\n`))).toMatchObject({
    kind: 'unreachable',
    error: { message: expect.stringMatching(/its section "unit" appears twice/) },
  })
})

test('reads each other etcd with its own sockets and directories', () => {
  const stdout = [
    '#@ others\n.77 my-etcd.service\nsocket 12345\nsocket 99\nfolder /srv/etcd/member',
    '.78 \nfolder /var/lib/etcd/member\n#@ listening',
    '   0: 0100007F:094B 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 12345 1 0 100 0 0 10 0\n',
  ].join('\n')
  expect(readHost(cluster(), reading(stdout))).toMatchObject({
    others: [
      {
        pid: '77',
        unit: 'my-etcd.service',
        listening: [{ address: '127.0.0.1', port: 2379 }],
        folders: ['/srv/etcd/member'],
      },
      { pid: '78', unit: '', listening: [], folders: ['/var/lib/etcd/member'] },
    ],
  })
})

test.each([
  ['is restarting is our own member', 'activating', []],
  ['is stopped is another process that may use the data', 'inactive', [{ unit: 'etcd.service' }]],
])('an etcd process of our unit that %s', (_, active, others) => {
  const stdout = `#@ unit\nActiveState=${active}\n#@ others\n.77 etcd.service\nfolder /var/lib/etcd/member\n`
  expect(readHost(cluster(), reading(stdout))).toMatchObject({ others })
})
