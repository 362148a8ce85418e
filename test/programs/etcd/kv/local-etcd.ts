import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect, createServer, type AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { KvClient } from '#etcd/kv/client.ts'
import { Grpc } from '#etcd/kv/grpc.ts'
import { mustRun } from '../../../lab/process.ts'
import { cachedReleases } from '../../../lab/releases/prepare.ts'

/** The oldest and the newest release on this machine. A new machine has none until the lab downloads them. */
export const someReleases = cachedReleases().filter((_, index, all) => index === 0 || index === all.length - 1)

export interface LocalEtcd {
  /** Has the programs of the release, and room for other files. */
  folder: string
  port: number
  etcdctl(...words: string[]): Promise<string>
  /** A new client without a login. */
  client(signal?: AbortSignal): KvClient
  stop(): Promise<void>
}

/** Starts a real etcd with one member on loopback, without TLS. */
export async function startEtcd(tarball: string, flags: readonly string[] = []): Promise<LocalEtcd> {
  const folder = mkdtempSync(join(tmpdir(), 'local-etcd-'))
  await mustRun('tar', ['-C', folder, '--strip-components=1', '-xzf', tarball])
  const [port = 0, peerPort] = await freePorts(2)
  const url = `http://127.0.0.1:${port}`
  const peer = `http://127.0.0.1:${peerPort}`
  const args = [
    `--data-dir=${join(folder, 'data')}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=default=${peer}`,
    ...flags,
  ]
  const env = process.arch === 'arm64' ? { ...process.env, ETCD_UNSUPPORTED_ARCH: 'arm64' } : process.env
  const etcd = spawn(join(folder, 'etcd'), args, { stdio: 'ignore', env })
  const exited = once(etcd, 'exit')
  const etcdctl = (...words: string[]): Promise<string> =>
    mustRun(join(folder, 'etcdctl'), [`--endpoints=${url}`, '--command-timeout=20s', ...words], {
      env: { ETCDCTL_API: '3' },
    })
  for (let tries = 0; tries < 100; tries++) {
    if (
      await etcdctl('get', 'any').then(
        () => true,
        () => false,
      )
    )
      break
    await sleep(100)
  }
  return {
    folder,
    port,
    etcdctl,
    client: (signal = new AbortController().signal) =>
      new KvClient(new Grpc('local', connect({ port, host: '127.0.0.1', noDelay: true }), signal)),
    async stop() {
      etcd.kill('SIGKILL')
      await exited
      rmSync(folder, { recursive: true })
    },
  }
}

export async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'))
  await Promise.all(servers.map((server) => once(server, 'listening')))
  const ports = servers.map((server) => (server.address() as AddressInfo).port)
  await Promise.all(servers.map((server) => once(server.close(), 'close')))
  return ports
}
