import { connect } from 'node:tls'

import { KvClient } from '#etcd/kv/client.ts'
import { Grpc } from '#etcd/kv/grpc.ts'
import { prefixRange, type Write } from '#etcd/kv/model.ts'
import type { KeysRestoredJson } from '#features/keys/restore/apply.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { labHost } from '../../lab/lab.ts'
import { loadClients } from '../support/cluster.ts'
import type { Site } from '../support/site.ts'

/** Connects to node1 like an application, without SSH. */
export async function directClient(site: Site): Promise<KvClient> {
  const { tls } = await loadClients(site)
  const socket = connect({ host: labHost('node1').address, port: 2379, ALPNProtocols: ['h2'], ...tls })
  return new KvClient(new Grpc('node1', socket, new AbortController().signal))
}

/** Writes keys with numbers of six digits, whose values are not text. Returns the last revision. */
export async function fillKeys(kv: KvClient, prefix: string, count: number, valueBytes = 20): Promise<number> {
  let revision = 0
  for (let first = 0; first < count; first += 125) {
    const writes = Array.from({ length: Math.min(125, count - first) }, (_, index): Write => {
      const key = Buffer.from(`${prefix}${String(first + index).padStart(6, '0')}`)
      return { type: 'put', key, value: Buffer.alloc(valueBytes, `\0\xff\x1b${first + index}`, 'latin1') }
    })
    revision = (await kv.txn({ writes })).revision
  }
  return revision
}

export async function deleteKeys(kv: KvClient, prefix: string): Promise<number> {
  return (await kv.txn({ writes: [{ type: 'delete', ...prefixRange(Buffer.from(prefix)) }] })).revision
}

/** All keys and values, in Latin-1. */
export async function readContents(kv: KvClient, prefix: string): Promise<Record<string, string>> {
  const contents: Record<string, string> = {}
  for await (const page of kv.pages(prefixRange(Buffer.from(prefix))))
    for (const { key, value } of page) contents[key.toString('latin1')] = value.toString('latin1')
  return contents
}

export function restoredBy({ stdout, stderr }: Run): KeysRestoredJson {
  const line = stdout.split('\n').find((each) => each.includes('"type":"keys-restored"'))
  if (line === undefined) throw new Error(`the run has no result:\n${stdout}${stderr}`)
  return JSON.parse(line) as KeysRestoredJson
}
