import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { bundleOf } from '#pki/certificate.ts'
import { openPki } from '#pki/open.ts'
import { etcdApi } from '../../test/instruments/etcd-api.ts'
import type { Tls } from '../../test/instruments/grpc.ts'
import type { Site } from '../site.ts'

/** Tries to write through each host ten times a second. Returns the seconds until the first success, or undefined after `signal`. */
export async function firstWrite(
  site: Site,
  signal: AbortSignal,
  hosts = site.ways.hosts,
): Promise<number | undefined> {
  const begunMs = performance.now()
  let seconds: number | undefined = undefined
  let tls: Tls | undefined = undefined
  const pending = new Set<string>()
  const write = async (address: string, certificates: Tls): Promise<void> => {
    const api = etcdApi(`https://${address}:2379`, certificates)
    pending.add(address)
    try {
      await api.put('bench/first-write', 'yes', 1000)
      seconds ??= (performance.now() - begunMs) / 1000
    } catch {
      // The cluster does not serve yet.
    } finally {
      pending.delete(address)
      api.close()
    }
  }
  for (let lastTries = 30; lastTries > 0; lastTries -= Number(signal.aborted)) {
    // The tool creates the certificates during its run.
    tls ??= await certificatesOf(site).catch(() => undefined)
    for (const { address } of hosts) if (tls !== undefined && !pending.has(address)) void write(address, tls)
    await sleep(100)
    if (seconds !== undefined) break
  }
  return seconds
}

/** Returns the seconds until each host has accepted a write, which only a voter does. The first backup follows later. */
export async function allVoters(site: Site, signal: AbortSignal, first: Promise<unknown>): Promise<number | undefined> {
  const begunMs = performance.now()
  await first
  for (const host of site.ways.hosts.slice(1))
    if ((await firstWrite(site, signal, [host])) === undefined) return undefined
  return (performance.now() - begunMs) / 1000
}

/** Sends the first host ten reads a second, each of which waits up to 10 s for its answer. */
export async function readPatiently(site: Site, signal: AbortSignal): Promise<void> {
  const api = etcdApi(`https://${site.ways.hosts[0]?.address}:2379`, await certificatesOf(site))
  const timer = setInterval(() => void api.range('bench/any', {}, 10_000).catch(() => {}), 100)
  signal.addEventListener('abort', () => {
    clearInterval(timer)
    api.close()
  })
}

/** Sends the first host one write after the other. */
export async function writeSteadily(site: Site, signal: AbortSignal): Promise<void> {
  const api = etcdApi(`https://${site.ways.hosts[0]?.address}:2379`, await certificatesOf(site))
  while (!signal.aborted) await api.put('bench/steady', 'yes', 1000).catch(() => sleep(10))
  api.close()
}

async function certificatesOf({ folder }: Site): Promise<Tls | undefined> {
  const pki = join(folder, 'pki')
  const byHand = (name: string): string => readFileSync(join(pki, 'node1/etcd/tls', name), 'utf8')
  try {
    // pki.sh writes this file last.
    readFileSync(join(pki, 'node1.tar'))
    return { ca: byHand('ca.crt'), cert: byHand('admin.crt'), key: byHand('admin.key') }
  } catch {
    const store = await openPki(pki, 'bench')
    const admin = store?.leaf('admin', 'client')
    return (
      store && admin && { ca: bundleOf(store.trust().client), cert: admin.certificate.pem, key: admin.key.reveal() }
    )
  }
}
