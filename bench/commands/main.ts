import { randomUUID } from 'node:crypto'
import { copyFile, mkdir, mkdtemp, rm } from 'node:fs/promises'
import { homedir, tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'

import { sourceHash } from '../../test/gate/where-run.ts'
import { fetchTarball } from '../../test/integration/support/site.ts'
import { labUp, stateFiles } from '../../test/lab/lab.ts'
import { printError } from '../../test/lab/print-error.ts'
import { secondNewestRelease } from '../../test/lab/releases/versions.ts'
import { among, wholeNumber } from '../options.ts'
import { publish } from '../publish.ts'
import { unpackTarball } from '../release.ts'
import { seededSnapshot } from './data.ts'
import { timeLife } from './life.ts'
import { commandRows, commandsTable, shareOfLimit } from './report.ts'
import { formats, type CommandsReport } from './samples.ts'
import { sizeNames, sizes } from './sizes.ts'
import { Stopwatch } from './stopwatch.ts'

const usage = `npm run bench:commands -- [--sizes ${sizeNames.join()}] [--formats ${formats.join()}] [--seed 1] [--publish]
Times every command in the life of one cluster, for each size and format. Commands that only read always run in both formats.
The large size needs 16 GB of memory and 50 GB of disk. --publish writes the results to docs/speed.md and bench/commands/.`

try {
  await benchCommands(process.argv.slice(2))
} catch (error) {
  process.exitCode = printError(error, usage)
}

async function benchCommands(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      sizes: { type: 'string', default: sizeNames.join() },
      formats: { type: 'string', default: formats.join() },
      seed: { type: 'string', default: '1' },
      publish: { type: 'boolean', default: false },
    },
  })
  const wantedSizes = among('sizes', values.sizes, sizeNames)
  const wantedFormats = among('formats', values.formats, formats)
  const seed = wholeNumber('seed', values.seed, 0)
  const report: CommandsReport = { date: new Date().toISOString(), program: sourceHash(), seed, sizes: {} }
  const parent = await mkdtemp(join(tmpdir(), 'etcd-bench-'))
  try {
    const tarball = await fetchTarball(secondNewestRelease)
    const release = { version: secondNewestRelease, tarball, folder: await unpackTarball(tarball, parent) }
    for (const name of wantedSizes) {
      const size = sizes[name]
      const say = (line: string): void => void process.stderr.write(`${name}: ${line}\n`)
      const snapshot = await seededSnapshot(size, seed, release)
      await labUp({ hosts: size.members, say })
      const result = (report.sizes[name] = { samples: [], toolSeconds: {} })
      for (const format of wantedFormats) {
        const folder = await mkdtemp(join(parent, `${name}-`))
        const env = await newHome(join(folder, 'home'))
        await timeLife(new Stopwatch({ size, format, folder, env, snapshot, release, say }, result))
        await rm(folder, { recursive: true })
      }
    }
    if (values.publish) await publish({ commands: report })
  } finally {
    // After a failure, the rows so far have still taken a long time.
    process.stdout.write(reportText(report))
    await rm(parent, { recursive: true, force: true })
  }
}

function reportText(report: CommandsReport): string {
  const overLimit = sizeNames.map((size) => {
    const rows = commandRows(report, size).filter((row) => shareOfLimit(row) > 1 || row.memoryMiB > 300)
    return rows.length === 0 ? '' : `Over the limit at the size ${size}: ${rows.map(({ name }) => name).join('; ')}\n`
  })
  return `${commandsTable(report)}\n\n${overLimit.join('')}`
}

/** Creates a home directory that knows the lab's hosts, and returns the environment of its user. */
async function newHome(home: string): Promise<Record<string, string>> {
  await mkdir(join(home, '.ssh'), { recursive: true })
  await copyFile(stateFiles.knownHosts, join(home, '.ssh/known_hosts'))
  const XDG_CACHE_HOME = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache')
  return { HOME: home, XDG_CACHE_HOME, ETCD_STATE_PASSPHRASE: randomUUID() }
}
