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
import { timeLife, timeManyKeys } from './life.ts'
import { commandRows, commandsTable, shareOfLimit } from './report.ts'
import { formats, type Life } from './samples.ts'
import { sizeNames, sizes } from './sizes.ts'
import { Stopwatch } from './stopwatch.ts'

const usage = `npm run bench:commands -- [--sizes ${sizeNames.join()}] [--formats ${formats.join()}] [--seed 1] [--publish]
Times every command in the life of one cluster, for each size and format. Commands that only read always run in both formats.
The size million has only the commands for keys and snapshots, on a million small keys.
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
  const lives: Life[] = []
  const parent = await mkdtemp(join(tmpdir(), 'etcd-bench-'))
  try {
    const tarball = await fetchTarball(secondNewestRelease)
    const release = { version: secondNewestRelease, tarball, folder: await unpackTarball(tarball, parent) }
    for (const name of wantedSizes) {
      const size = sizes[name]
      const say = (line: string): void => void process.stderr.write(`${name}: ${line}\n`)
      const snapshot = await seededSnapshot(size, seed, release)
      await labUp({ hosts: size.members, say })
      for (const format of wantedFormats) {
        const about = { size: name, format, seed, date: new Date().toISOString(), program: sourceHash() }
        const life: Life = { ...about, samples: [], toolSeconds: {}, failed: [] }
        lives.push(life)
        const folder = await mkdtemp(join(parent, `${name}-`))
        const env = await newHome(join(folder, 'home'))
        const watch = new Stopwatch({ size, folder, env, snapshot, release, say }, life)
        await (name === 'million' ? timeManyKeys(watch) : timeLife(watch))
        await rm(folder, { recursive: true })
        if (life.failed.length > 0) process.exitCode = 1
        if (values.publish) await publish({ lives: [life] })
      }
    }
  } finally {
    // After a failure, the rows so far have still taken a long time.
    process.stdout.write(reportText(lives))
    await rm(parent, { recursive: true, force: true })
  }
}

function reportText(lives: readonly Life[]): string {
  const sections = [...Map.groupBy(lives, ({ size }) => size)].map(([size, ofSize]) => {
    const rows = commandRows(lives, size)
    const over = rows.filter((row) => shareOfLimit(row) > 1 || row.memoryMiB > 300).map(({ name }) => name)
    const failed = ofSize.flatMap((life) => life.failed)
    const list = (title: string, names: string[]): string =>
      names.length === 0 ? '' : `${title}: ${names.join('; ')}\n`
    return `## ${size}\n\n${commandsTable(rows)}\n\n${list('Over the limit', over)}${list('Failed', failed)}`
  })
  return sections.join('\n')
}

/** Creates a home directory that knows the lab's hosts, and returns the environment of its user. */
async function newHome(home: string): Promise<Record<string, string>> {
  await mkdir(join(home, '.ssh'), { recursive: true })
  await copyFile(stateFiles.knownHosts, join(home, '.ssh/known_hosts'))
  const XDG_CACHE_HOME = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache')
  return { HOME: home, XDG_CACHE_HOME, ETCD_STATE_PASSPHRASE: randomUUID() }
}
