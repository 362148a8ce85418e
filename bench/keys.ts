import { randomBytes } from 'node:crypto'

import pLimit from 'p-limit'

import { prefixRange, type Write } from '#etcd/kv/model.ts'
import { program } from '../test/instruments/run-cli.ts'
import { deleteKeys, directClient, fillKeys } from '../test/integration/keys/client.ts'
import { newCluster } from '../test/integration/support/new-cluster.ts'
import { markdownTable } from './markdown-table.ts'
import { measure } from './measure.ts'

/**
 * Measures the undo of a deleted namespace and of a large deletion: `node bench/keys.ts [KEYS] [BYTES OF A VALUE]`,
 * with a running lab of three hosts.
 */
const [count = 100_000, valueBytes = 1024] = process.argv.slice(2).map(Number)
const mostMemoryMB = 500

const site = await newCluster(['node1', 'node2', 'node3'])
const kv = await directClient(site)
try {
  await fillAndDeleteNamespace()
  const rows = [await row('a namespace of 5,000 objects with 50 MB', ['--namespace', 'shop'], 30)]
  await expectKeys('/registry/', 5002)
  const revision = await fillKeys(kv, '/bench/', count, valueBytes)
  await deleteKeys(kv, '/bench/')
  rows.push(
    await row(
      `${count.toLocaleString('en-US')} keys of ${valueBytes} bytes`,
      ['/bench/', '--revision', `${revision}`],
      60,
    ),
  )
  await expectKeys('/bench/', count)
  console.log(markdownTable(['`keys restore` of', 'time', 'CPU of the controller', 'memory of the controller'], rows))
} finally {
  kv.close()
  site.remove()
}

async function row(work: string, words: string[], mostSeconds: number): Promise<string[]> {
  const args = [process.execPath, program, 'keys', 'restore', ...words, '--yes', '-i', site.file]
  const { cost } = await measure({ args, env: site.env }, site.folder)
  const memoryMB = (cost.memoryMiB * 2 ** 20) / 1e6
  if (cost.seconds > mostSeconds || memoryMB > mostMemoryMB) process.exitCode = 1
  return [
    work,
    `${cost.seconds.toFixed(1)} s (limit ${mostSeconds})`,
    `${cost.cpuSeconds.toFixed(1)} s`,
    `${memoryMB.toFixed(0)} MB (limit ${mostMemoryMB})`,
  ]
}

async function expectKeys(prefix: string, expected: number): Promise<void> {
  const { count: actual } = await kv.range(prefixRange(Buffer.from(prefix)), { countOnly: true })
  if (actual !== expected) throw new Error(`only ${actual} of ${expected} keys have come back`)
}

/**
 * Writes what Kubernetes would: chains of three owners with an encrypted Secret each, the mark, and single deletions.
 */
async function fillAndDeleteNamespace(): Promise<void> {
  const put = (path: string, value: string): Write => ({
    type: 'put',
    key: Buffer.from(`/registry/${path}`),
    value: Buffer.from(value),
  })
  const data = (): string => randomBytes(7500).toString('base64')
  const object = (kind: string, metadata: object): string =>
    JSON.stringify({ apiVersion: 'v1', kind, metadata, data: data() })
  const secret = (path: string): Write => put(`secrets/${path}`, `k8s:enc:aescbc:v1:key1:${data()}`)
  const objects = Array.from({ length: 5000 }, (_, index) => {
    if (index % 4 === 3) return secret(`shop/${index}`)
    const ownerReferences = index % 4 === 0 ? [] : [{ kind: 'ConfigMap', name: `${index - 1}`, uid: `${index - 1}` }]
    return put(`configmaps/shop/${index}`, object('ConfigMap', { name: `${index}`, uid: `${index}`, ownerReferences }))
  })
  const namespace = (deletionTimestamp?: Date): Write =>
    put('namespaces/shop', object('Namespace', { name: 'shop', deletionTimestamp }))
  const each = (writes: readonly Write[]) => pLimit(32).map(writes, (write) => kv.txn({ writes: [write] }))
  await each([namespace(), secret('default/other'), ...objects])
  await each([namespace(new Date())])
  await each(objects.map(({ key }) => ({ type: 'delete', key })))
  await deleteKeys(kv, '/registry/namespaces/shop')
}
