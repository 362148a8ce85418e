import { spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { createServer, type AddressInfo } from 'node:net'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { grpcConnection, type Connection } from '../../test/instruments/grpc.ts'
import { encode } from '../../test/instruments/protobuf.ts'
import { cache } from '../../test/lab/folders.ts'
import { mustRun } from '../../test/lab/process.ts'
import type { Release } from '../release.ts'

/** What a key takes in the database, with its share of the pages. With `leases`, every second lease is a lock. */
const shapes = {
  usual: { valueBytes: 8192, storedBytes: 10_300 },
  leases: { valueBytes: 720, storedBytes: 1000 },
  'small-keys': { valueBytes: 16, storedBytes: 100 },
}
type Shape = keyof typeof shapes

export function isShape(name: string): name is Exclude<Shape, 'usual'> {
  return name in shapes
}

/** Returns a snapshot of about this size. */
export function snapshotOfSize(
  megabytes: number,
  release: Pick<Release, 'version' | 'folder'>,
  shape: Shape = 'usual',
): Promise<string> {
  const batches = Math.round((megabytes * 1e6) / shapes[shape].storedBytes / batch)
  return cachedSnapshot(`${megabytes}-${shape}`, release, (connection) => fillShape(connection, batches, shape))
}

/** Returns the snapshot of a local etcd that `fill` has written to. It stays in the lab's cache under this name. */
export async function cachedSnapshot(
  name: string,
  release: Pick<Release, 'version' | 'folder'>,
  fill: (connection: Connection) => Promise<void>,
): Promise<string> {
  const file = join(cache, 'bench', `${release.version}-${name}.db`)
  if (existsSync(file)) return file
  await mkdir(dirname(file), { recursive: true })
  const data = await mkdtemp(`${file}.`)
  const [url = '', peerUrl] = (await freePorts()).map((port) => `http://127.0.0.1:${port}`)
  const flags = [
    `--data-dir=${data}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${peerUrl}`,
    '--quota-backend-bytes=-1',
    '--snapshot-count=100',
    '--snapshot-catchup-entries=10',
    '--unsafe-no-fsync',
  ]
  const etcd = spawn(join(release.folder, 'etcd'), flags, { stdio: 'ignore' })
  const ended = once(etcd, 'close')
  const connection = grpcConnection(url)
  try {
    await untilServing(connection)
    await fill(connection)
    await mustRun(join(release.folder, 'etcdctl'), [`--endpoints=${url}`, 'snapshot', 'save', file])
    return file
  } finally {
    connection.close()
    etcd.kill('SIGKILL')
    await ended
    await rm(data, { recursive: true, force: true })
  }
}

const batch = 100

async function untilServing({ call }: Connection): Promise<void> {
  for (let tries = 0; ; tries++)
    try {
      await call('/etcdserverpb.KV/Txn', encode(), 1000)
      break
    } catch (error) {
      if (tries === 100) throw error
      await sleep(200)
    }
}

async function fillShape({ call }: Connection, batches: number, shape: Shape): Promise<void> {
  for (let at = 0; at < batches * batch; at += batch) {
    const numbers = Array.from({ length: batch }, (_, more) => at + more + 1)
    const grant = (id: number) =>
      call('/etcdserverpb.Lease/LeaseGrant', encode([1, id % 2 ? 3600 : 300], [2, id]), 60_000)
    if (shape === 'leases') await Promise.all(numbers.map(grant))
    const puts = numbers.map((number): [number, Buffer] => {
      const key = `/registry/pods/space-${number % 50}/pod-${number}`
      const value = compressibleValue(key, shapes[shape].valueBytes)
      return [2, encode([2, encode([1, Buffer.from(key)], [2, value], [3, shape === 'leases' ? number : undefined])])]
    })
    await call('/etcdserverpb.KV/Txn', encode(...puts), 60_000)
  }
}

/** A quarter is random, and the rest repeats, as the names of fields do. */
export function compressibleValue(key: string, valueBytes: number): Buffer {
  const value = Buffer.alloc(valueBytes, '{"f:metadata":{"f:labels":{"f:app.kubernetes.io/name":{}}},"f:spec":{}}')
  createHash('shake128', { outputLength: Math.floor(valueBytes / 4) })
    .update(key)
    .digest()
    .copy(value)
  return value
}

async function freePorts(): Promise<number[]> {
  const servers = [createServer(), createServer()]
  await Promise.all(servers.map((server) => once(server.listen(0, '127.0.0.1'), 'listening')))
  const ports = servers.map((server) => (server.address() as AddressInfo).port)
  await Promise.all(servers.map((server) => once(server.close(), 'close')))
  return ports
}
