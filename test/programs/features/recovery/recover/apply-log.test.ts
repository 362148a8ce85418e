import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { KvClient } from '#etcd/kv/client.ts'
import { Grpc } from '#etcd/kv/grpc.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import { readAuthStore } from '#etcd/snapshot/auth-store.ts'
import { snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import { withLogApplied } from '#features/recovery/recover/apply-log.ts'
import { newestUsers } from '#features/recovery/users/read.ts'
import type { Host } from '#host/host.ts'
import { runBlocks } from '#host/shell/run.ts'
import { readPages } from '#observe/data/host-file.ts'
import type { Session } from '#session/session.ts'
import { mustRun } from '../../../../lab/process.ts'
import { cachedReleases } from '../../../../lab/releases/prepare.ts'
import { usualRelease } from '../../../../lab/releases/versions.ts'
import { localShell } from '../../../../unit/host/local-shell.ts'
import { cluster } from '../../../../unit/observe/samples.ts'
import { temporaryFolder } from '../../../../unit/steps/local-script.ts'
import { freePorts } from '../../../etcd/kv/local-etcd.ts'

const releases = process.platform === 'linux' ? cachedReleases() : []
const usual = releases.filter(({ version }) => version === usualRelease)
const long = { timeout: 120_000 }

/** Starts a real cluster on loopback, whose members write their databases only every five minutes. */
async function startMembers({ version, tarball }: { version: string; tarball: string }, count: number) {
  const bin = await temporaryFolder(onTestFinished)
  await mustRun('tar', ['-C', bin, '--strip-components=1', '-xzf', tarball])
  const urls = (await freePorts(2 * count)).map((port) => `http://127.0.0.1:${port}`)
  const listeners = urls.splice(count)
  // This also leads to loopback, but Go dials it through a proxy, like the address of another host.
  const peers = listeners.map((url) => url.replace('127.0.0.1', '0.0.0.0'))
  const members = urls.map((url, index) => {
    // The second member has its log on a disk of its own.
    const paths = { bin, data: join(bin, `data${index}`), ...(index === 1 && { wal: join(bin, 'wal') }) }
    const env = {
      ETCD_UNSUPPORTED_ARCH: 'arm64',
      ETCD_NAME: `m${index}`,
      ETCD_DATA_DIR: paths.data,
      ETCD_WAL_DIR: paths.wal && `${paths.wal}/member`,
      ETCD_LISTEN_CLIENT_URLS: url,
      ETCD_ADVERTISE_CLIENT_URLS: url,
      ETCD_LISTEN_PEER_URLS: listeners[index],
      ETCD_INITIAL_ADVERTISE_PEER_URLS: peers[index],
      ETCD_INITIAL_CLUSTER: peers.map((peer, each) => `m${each}=${peer}`).join(),
      ETCD_BACKEND_BATCH_INTERVAL: '5m',
    }
    const etcd = spawn(join(bin, 'etcd'), { stdio: 'ignore', env })
    const exited = once(etcd, 'exit')
    const end = async (signal: NodeJS.Signals = 'SIGKILL'): Promise<void> => void (etcd.kill(signal), await exited)
    onTestFinished(() => end())
    const etcdctl = (...words: string[]): Promise<string> =>
      mustRun(join(bin, 'etcdctl'), [`--endpoints=${url}`, ...words], { env: { ETCDCTL_API: '3' } })
    const run: Host['run'] = (blocks, { fence: _, ...options }) => runBlocks(localShell(), blocks, options)
    const session = {
      cluster: { ...cluster({ version }), paths },
      connections: new Map([['node1', { kind: 'connected', host: { run } }]]),
      signal: new AbortController().signal,
      emit: () => {},
    } as unknown as Session
    const database = { host: 'node1', path: `${paths.data}/member/snap/db` }
    return { url, peerPort: Number(listeners[index]?.split(':')[2]), paths, end, etcdctl, session, database }
  })
  for (const { etcdctl } of members) await expect.poll(() => etcdctl('get', 'any'), { timeout: 60_000 }).toBe('')
  return members
}

async function keyCount(path: string): Promise<number | null | undefined> {
  return (await snapshotStatus(path, { skipHashCheck: true })).totalKeys
}

function sumsOf({ data, wal = data }: { data: string; wal?: string }): Promise<string> {
  return mustRun('find', [data, wal, '-type', 'f', '!', '-name', 'tmp-*', '-exec', 'cksum', '{}', '+'])
}

test.skipIf(releases.length === 0).for(releases)(
  'etcd $version: a copy gets every write in the log of a killed member, whose files stay as they are',
  long,
  async (release) => {
    const members = await startMembers(release, 2)
    const statuses = await Promise.all(members.map(({ etcdctl }) => etcdctl('endpoint', 'status')))
    const [leader, follower] = statuses[0]?.includes('true') === true ? members : members.toReversed()
    if (leader === undefined || follower === undefined) expect.unreachable()
    await leader.etcdctl('user', 'add', 'late:password')
    const [, lease = ''] = (await leader.etcdctl('lease', 'grant', '600')).split(' ')
    for (const key of ['a', 'b', 'c']) await leader.etcdctl('put', key, 'acknowledged', `--lease=${lease}`)
    await follower.end()
    // etcd gets the client's deadline, and either of the two may report it first.
    await expect(leader.etcdctl('--command-timeout=1s', 'put', 'd', 'unanswered')).rejects.toThrow(
      /deadline|request timed out/,
    )
    await leader.end()

    let dials = 0
    for (const { peerPort } of members) {
      const peer = createServer((socket) => void (dials++, socket.destroy())).listen(peerPort, '127.0.0.1')
      onTestFinished(() => void peer.close())
    }
    const logs = [follower, leader].map(async ({ session, database, paths }) => {
      const before = await sumsOf(paths)
      const { path, log, doubt } = await withLogApplied(session, database)
      expect([doubt, await sumsOf(paths)]).toEqual([undefined, before])
      expect([...(await readPages(session, { file: path }, readAuthStore)).users.keys()]).toEqual(['late'])
      expect((await newestUsers(session, [{ ...database, sizeBytes: 0 }]))?.users.has('late')).toBe(true)
      return { keys: await keyCount(path), ...log }
    })
    const [ofFollower, ofLeader] = await Promise.all(logs)
    expect([ofFollower?.keys, ofLeader?.keys]).toEqual([3, 4])
    expect(dials).toBe(0)
    expect(ofLeader).toMatchObject({ term: ofFollower?.term, index: Number(ofFollower?.index) + 1, unconfirmed: 1 })
    // etcd 3.3 has no setting for its batches.
    if (atLeast(release.version, '3.4')) expect(await keyCount(follower.database.path)).toBe(0)
  },
)

test.skipIf(releases.length === 0).for([releases[0], releases.at(-1)].filter((each) => each !== undefined))(
  'etcd $version: the only voter has a renamed log of two files, the second without an entry',
  long,
  async (release) => {
    const [{ url, paths, end, session } = expect.unreachable()] = await startMembers(release, 1)
    const kv = new KvClient(new Grpc('local', connect(Number(new URL(url).port), '127.0.0.1'), session.signal))
    let count = 0
    while (readdirSync(`${paths.data}/member/wal`).filter((name) => name.endsWith('.wal')).length < 2) {
      await kv.txn({
        writes: [{ type: 'put', key: Buffer.from(`${count++}`), value: Buffer.alloc(1e6, 1), lease: 0n }],
      })
      // The only voter of etcd 3.3 answers a write before it is in the log, but a read only afterwards.
      await kv.range({ key: Buffer.from('any') })
    }
    await end()
    kv.close()
    renameSync(`${paths.data}/member`, `${paths.data}/member.2020`)
    const { path, doubt } = await withLogApplied(session, { host: 'node1', path: `${paths.data}/member.2020/snap/db` })
    expect([doubt, await keyCount(path)]).toEqual([undefined, count])
  },
)

test.skipIf(usual.length === 0).for(usual)(
  'a database that has all of its log is not copied',
  long,
  async (release) => {
    const [{ etcdctl, end, session, database } = expect.unreachable()] = await startMembers(release, 1)
    await etcdctl('put', 'key', 'value')
    await end('SIGTERM')
    expect(await withLogApplied(session, database)).toMatchObject({ ...database, log: { unconfirmed: 0 } })
  },
)

test.skipIf(usual.length === 0).for(usual)('a log that cannot be applied is a doubt', long, async (release) => {
  const [{ paths, etcdctl, end, session, database } = expect.unreachable()] = await startMembers(release, 1)
  for (const value of ['first-value', 'second-value']) await etcdctl('put', 'key', value)
  await end()
  const doubted = (cause: RegExp) => ({ ...database, doubt: expect.stringMatching(cause) as string })

  // An exit code proves nothing.
  renameSync(`${paths.bin}/etcd`, `${paths.bin}/real`)
  writeFileSync(`${paths.bin}/etcd`, '#!/bin/sh\necho gave up', { mode: 0o755 })
  expect(await withLogApplied(session, database)).toEqual(doubted(/gave up/))
  expect(existsSync(`${paths.data}/member.restoring`)).toBe(false)

  renameSync(`${paths.bin}/real`, `${paths.bin}/etcd`)
  const file = `${paths.data}/member/wal/0000000000000000-0000000000000000.wal`
  const log = readFileSync(file)
  log.write('wrong', log.indexOf('first-value'))
  writeFileSync(file, log)
  expect(await withLogApplied(session, database)).toEqual(doubted(/is damaged/))
})
