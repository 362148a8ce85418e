// Runs command sequences with the source of a release on its simulated hosts, and writes their exit codes as JSON.
// Arguments: the directory of the source, the file with the sequences, the file for the result.
import { cpSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { registerHooks } from 'node:module'
import { Socket } from 'node:net'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'

import type { main as Main } from '#cli/main.ts'
import type { loadInventory as LoadInventory } from '#inventory/load.ts'
import type { ClusterRecords } from '#pki/cluster-records.ts'
import type { createPki as CreatePki } from '#pki/open.ts'
import type { FakeCluster } from '../../unit/cli/fake-cluster.ts'

export interface Outcome {
  code: number
  output: string
}

const [source = '', input = '', resultFile = ''] = process.argv.slice(2)
const load = <T>(path: string): Promise<T> => import(pathToFileURL(join(source, path)).href) as Promise<T>
const shared = globalThis as { fake?: FakeCluster }

// pki/ must stay closed to other users, and cpSync does not keep the modes of directories.
process.umask(0o077)
registerHooks({
  load(url, context, next) {
    if (!url.endsWith('/src/host/connect.ts')) return next(url, context)
    const text = `export * from ${JSON.stringify(`${url}?real`)}
      export const connectAll = async (targets) => globalThis.fake.connections(targets.keys())`
    return { format: 'module', source: text, shortCircuit: true }
  },
})
// No test may connect to the addresses in the manuals.
Socket.prototype.connect = function (this: Socket) {
  return this.destroy(new Error('the test has no network'))
}

const { main } = await load<{ main: typeof Main }>('src/cli/main.ts')
const { loadInventory } = await load<{ loadInventory: typeof LoadInventory }>('src/inventory/load.ts')
const { createPki } = await load<{ createPki: typeof CreatePki }>('src/pki/open.ts')
const fakes = await load<{ FakeCluster: typeof FakeCluster }>('test/unit/cli/fake-cluster.ts')

const inventory = `export default {
  cluster: 'prod',
  version: '3.6.18',
  tls: { mode: 'off' },
  binaries: { installed: '/usr/bin' },
  ssh: { timeouts: { start: '1s', command: '2s' } },
  backup: { every: '6h' },
  nodes: {
    node1: { address: '10.0.0.1' },
    node2: { address: '10.0.0.2' },
    node3: { address: '10.0.0.3' },
  },
}
`
const inventories = ['inventory.ts', 'prod.ts']

const results: Outcome[][] = []
for (const sequence of JSON.parse(readFileSync(input, 'utf8')) as string[][][]) {
  let folder = await newCluster()
  const outcomes: Outcome[] = []
  for (const args of sequence) outcomes.push(await runIn((folder = nextJob(folder)), args))
  results.push(outcomes)
}
writeFileSync(resultFile, JSON.stringify(results))
process.exit(0)

async function newCluster(): Promise<string> {
  const folder = mkdtempSync(join(dirname(resultFile), 'job-'))
  for (const name of inventories) writeFileSync(join(folder, name), inventory)
  const cluster = await loadInventory(join(folder, 'inventory.ts'), { connects: false })
  shared.fake = new fakes.FakeCluster(cluster)
  const tls = { key: 'ecdsa-p256', subject: {}, caYears: 10, leafDays: 365 } as const
  const store = await createPki(join(folder, 'pki'), 'prod', tls, new Date())
  // In 1.0.0, the store itself has these methods.
  const records = 'records' in store ? store.records : (store as ClusterRecords)
  await records.rememberFormed({ clusterId: 'cc', token: 't', formedAt: new Date() })
  await records.recordMembers(cluster.nodes)
  return folder
}

/** Like a job in CI, each command lacks the operation record of the previous one. */
function nextJob(previous: string): string {
  const folder = mkdtempSync(join(dirname(resultFile), 'job-'))
  cpSync(previous, folder, { recursive: true, filter: (path) => !path.endsWith('.etcd-deploy') })
  return folder
}

async function runIn(folder: string, args: string[]): Promise<Outcome> {
  process.chdir(folder)
  let output = ''
  for (const stream of [process.stdout, process.stderr])
    stream.write = (text, ...rest: unknown[]) => {
      output += String(text)
      const done = rest.at(-1)
      if (typeof done === 'function') (done as () => void)()
      return true
    }
  return { code: await main(args), output: output.slice(-2000) }
}
