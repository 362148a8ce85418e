import { mkdirSync, mkdtempSync, rmSync, statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'

import { sourceHash } from '../../../test/gate/where-run.ts'
import { newSite } from '../../../test/integration/support/site.ts'
import { cache } from '../../../test/lab/folders.ts'
import { labReset, labUp } from '../../../test/lab/lab.ts'
import { printError } from '../../../test/lab/print-error.ts'
import { LabError } from '../../../test/lab/process.ts'
import { unpackRelease, type Release } from '../../release.ts'
import { snapshotOfSize } from '../database.ts'
import { hosts, journey, keptShare, saveJournal } from './journey.ts'
import { trialPage } from './page.ts'
import { runStep, type Step } from './step.ts'

const usage = `npm run bench:trial -- GIB
Takes a database of this size, 0.1 to 8 GiB, through restore, backup, test, space --reclaim, member add, member replace and recover.
It needs free disk space of six times the size, and memory of three times.`

const say = (line: string): void => void process.stderr.write(`${line}\n`)
const folder = mkdtempSync(join(tmpdir(), 'etcd-trial-'))
try {
  const { positionals } = parseArgs({ allowPositionals: true })
  const gibibytes = Number(positionals.join(' '))
  if (!(gibibytes >= 0.1 && gibibytes <= 8)) throw new LabError(usage)
  await labUp({ hosts: hosts.length, say })
  await labReset(hosts)
  await trial(gibibytes, await unpackRelease(folder))
} catch (error) {
  process.exitCode = printError(error, usage)
} finally {
  rmSync(folder, { recursive: true })
}

async function trial(gibibytes: number, release: Release): Promise<void> {
  const about = { gibibytes, version: release.version, program: sourceHash() }
  const megabytes = Math.ceil((gibibytes * 2 ** 30) / 1e6 / keptShare)
  const logs = join(cache, 'bench/trial')
  rmSync(logs, { recursive: true, force: true })
  mkdirSync(logs, { recursive: true })
  say(`writing ${megabytes} MB; this snapshot and the logs stay in ${join(cache, 'bench')}`)
  needSpace(3 * gibibytes)
  const snapshot = await snapshotOfSize(megabytes, release)
  needSpace(5 * gibibytes)
  // Near the quota, a little free space is reason enough for a defragmentation.
  const settings = { 'quota-backend-bytes': Math.ceil(1.15e6 * megabytes) }
  const site = await newSite({ nodes: ['node1'], version: release.version, settings })
  const steps: Step[] = []
  try {
    await journey(site, snapshot, async (name, ...args) => {
      const step = await runStep(site, logs, name, args)
      steps.push(step)
      say(JSON.stringify(step))
      if (step.code !== 0) process.exitCode = 1
      return step.code === 0
    })
  } finally {
    process.stdout.write(trialPage(about, steps))
    await saveJournal(logs)
    site.remove()
    await labReset(hosts)
  }
}

function needSpace(gibibytes: number): void {
  const { bavail, bsize } = statfsSync(cache)
  if (bavail * bsize < gibibytes * 2 ** 30) throw new LabError(`${cache} needs ${gibibytes} GiB of free space`)
}
