import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { sourceHash } from '../test/gate/where-run.ts'
import { buildReleasedProgram, lastRelease } from '../test/instruments/released-program.ts'
import { labUp } from '../test/lab/lab.ts'
import { printError } from '../test/lab/print-error.ts'
import { clientTable } from './clients/report.ts'
import { measureClients } from './clients/run.ts'
import { largeText } from './large/report.ts'
import { largeWorks, mainWorks, variants } from './large/rows.ts'
import { measureLarge, type LargeCase } from './large/run.ts'
import { machine } from './machine.ts'
import { measureMany } from './many.ts'
import { measure } from './measure.ts'
import { median } from './median.ts'
import { benchOptions, smallRows, usage, type Options, type Part } from './options.ts'
import { publish } from './publish.ts'
import { installPeers } from './python.ts'
import { unpackRelease } from './release.ts'
import { reportText, type Report } from './report.ts'
import { measureSituation, type Bench, type Measured, type Situation } from './situation.ts'
import { measureSteps, type Steps } from './steps.ts'
import { ownCommand, works } from './tools.ts'

try {
  await bench(benchOptions(process.argv.slice(2)))
} catch (error) {
  process.exitCode = printError(error, usage)
}

async function bench(options: Options): Promise<void> {
  const say = (line: string): void => void process.stderr.write(`${line}\n`)
  const folder = await mkdtemp(join(tmpdir(), 'etcd-bench-'))
  const released = options.peers.includes('released') ? await buildReleasedProgram(lastRelease) : undefined
  try {
    const hasClients = options.only.includes('clients')
    const isSmall = options.only.some((part) => part !== 'clients' && !largeWorks.some((work) => work === part))
    const isPython =
      (isSmall || hasClients) && options.peers.some((peer) => !peer.startsWith('shell') && peer !== 'released')
    const { bin, versions } = isPython ? await installPeers() : { bin: '', versions: {} }
    await labUp({ hosts: options.only.includes('five') ? 5 : hasClients ? 4 : 3, say })
    const release = await unpackRelease(folder)
    const { rounds, only } = options
    const run: Bench = { rounds, release, bin, released, folder, say }
    const measured: Measured[] = []
    for (const situation of situationsOf(options)) measured.push(...(await measureSituation(situation, run)))
    const steps: Steps[] = []
    if (only.includes('steps')) for (const rttMs of options.rttMs) steps.push(await measureSteps(rttMs, run))
    const report: Report = {
      date: new Date().toISOString(),
      machine: machine(),
      versions: { 'etcd-deploy': sourceHash(), etcd: release.version, node: process.versions.node, ...versions },
      rounds,
      measured,
      steps,
      ...(only.includes('many') && { many: await measureMany(run) }),
      ...(only.includes('version') && { versionSeconds: await versionSeconds(run) }),
    }
    if (isSmall) process.stdout.write(`${reportText(report)}\n`)
    // The published figures of small clusters come from one whole run.
    if (options.publishes && smallRows.every((part) => only.includes(part)))
      await publish({ report: { ...report, measured: measured.filter(({ tool }) => tool !== 'released') } })
    if (hasClients) {
      const clients = await measureClients(options.peers, run)
      process.stdout.write(`\n${clientTable(clients)}\n`)
      if (options.publishes) await publish({ clients })
    }
    const allLarge = []
    for (const each of largeCasesOf(options)) {
      const about = { date: new Date().toISOString(), program: sourceHash() }
      const large = (await measureLarge(each, run)).map((row) => ({ ...row, ...about }))
      allLarge.push(...large)
      if (options.publishes) await publish({ large })
    }
    if (allLarge.length > 0) process.stdout.write(`\n${largeText(allLarge)}\n`)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

function situationsOf({ only, rttMs, peers }: Options): Situation[] {
  const wanted = works.filter((work) => only.includes(work === 'shared noop' ? 'noop' : work))
  const all = ['etcd-deploy', ...peers] as const
  // The slow tools take part only where a target or README compares with them: they would make a run last over an hour.
  const far = all.filter((tool) => tool !== 'ansible' && tool !== 'mitogen')
  const tools = far.filter((tool) => tool !== 'pyinfra')
  const plain = rttMs.map((each) => ({ hosts: 3, rttMs: each, works: wanted, tools: each === 0 ? all : far }))
  const others: Partial<Record<Part, Situation>> = {
    sudo: { hosts: 3, rttMs: 0, withSudo: true, works: ['fresh'], tools },
    gigabit: { hosts: 3, rttMs: 0, uplinkMbit: 1000, works: ['fresh'], tools },
    five: { hosts: 5, rttMs: 0, works: ['fresh', 'noop'], tools: tools.filter((tool) => tool !== 'shell packed') },
    thin: { hosts: 3, rttMs: 20, uplinkMbit: 20, works: ['fresh'], tools },
  }
  return [...(wanted.length === 0 ? [] : plain), ...only.flatMap((part) => others[part] ?? [])]
}

/** A round takes minutes. For a large file, the time through the VPN is mostly that of its link, which does not vary. */
function largeCasesOf({ only, links, megabytes, rounds }: Options): LargeCase[] {
  const wanted = mainWorks.filter((work) => only.includes(work))
  const main = (wanted.length === 0 ? [] : links).flatMap((link) =>
    megabytes.map((size) => ({
      megabytes: size,
      link,
      works: wanted,
      rounds: link === 'vpn' && size > 100 ? 1 : Math.min(rounds, 3),
    })),
  )
  const others = variants
    .filter((work) => only.includes(work))
    .flatMap((work) =>
      (work === 'killed' ? megabytes : [100]).map((size): LargeCase => ({
        megabytes: size,
        link: 'local',
        works: [work],
        rounds: Math.min(rounds, 3),
      })),
    )
  return [...main, ...others]
}

async function versionSeconds({ folder, rounds }: Bench): Promise<number> {
  const seconds: number[] = []
  for (let remaining = rounds * 5; remaining > 0; remaining--)
    seconds.push((await measure(ownCommand(['--version'], { folder }, []), folder)).cost.seconds)
  return median(seconds)
}
