import { prefixRange } from '../src/etcd/kv/model.ts'
import { program } from '../test/instruments/run-cli.ts'
import { deleteKeys, directClient, fillKeys } from '../test/integration/keys/client.ts'
import { newCluster } from '../test/integration/support/new-cluster.ts'
import { markdownTable } from './markdown-table.ts'
import { measure } from './measure.ts'

/** Measures the undo of a large deletion: `node bench/keys.ts [KEYS] [BYTES OF A VALUE]`, with a running lab of three hosts. */
const [count = 100_000, valueBytes = 1024] = process.argv.slice(2).map(Number)
const limit = { seconds: 60, memoryMB: 500 }
const prefix = '/bench/'

const site = await newCluster(['node1', 'node2', 'node3'])
const kv = await directClient(site)
try {
  const revision = await fillKeys(kv, prefix, count, valueBytes)
  await deleteKeys(kv, prefix)
  const args = [
    process.execPath,
    program,
    'keys',
    'restore',
    prefix,
    '--revision',
    `${revision}`,
    '--yes',
    '-i',
    site.file,
  ]
  const { cost } = await measure({ args, env: site.env }, site.folder)
  const { count: found } = await kv.range(prefixRange(Buffer.from(prefix)), { countOnly: true })
  if (found !== count) throw new Error(`only ${found} of ${count} keys have come back`)
  const memoryMB = (cost.memoryMiB * 2 ** 20) / 1e6
  const isWithin = cost.seconds <= limit.seconds && memoryMB <= limit.memoryMB
  const row = [
    `\`keys restore\` of ${count.toLocaleString('en-US')} keys of ${valueBytes} bytes`,
    `${cost.seconds.toFixed(1)} s (limit ${limit.seconds})`,
    `${cost.cpuSeconds.toFixed(1)} s`,
    `${memoryMB.toFixed(0)} MB (limit ${limit.memoryMB})`,
  ]
  console.log(markdownTable(['work', 'time', 'CPU of the controller', 'memory of the controller'], [row]))
  process.exitCode = isWithin ? 0 : 1
} finally {
  kv.close()
  site.remove()
}
