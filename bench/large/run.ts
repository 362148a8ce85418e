import { mkdtemp, rm } from 'node:fs/promises'
import { loadavg } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { labReset, nodes, pauseHost, unpauseHost } from '../../test/lab/lab.ts'
import { LabError } from '../../test/lab/process.ts'
import { measure, type Command } from '../measure.ts'
import { figure, median } from '../median.ts'
import { inventoryName, makeSite, type Site } from '../site.ts'
import type { Bench } from '../situation.ts'
import { ownCommand } from '../tools.ts'
import { openWays, type Link } from '../ways.ts'
import { isShape, snapshotOfSize } from './database.ts'
import { allVoters, firstWrite, readPatiently } from './first-write.ts'
import { evict, killSurvivor } from './outage.ts'
import {
  largeWorks,
  type mainWorks,
  rowNames,
  type Cell,
  type LargeRow,
  type LargeWork,
  type LinkName,
  type RowName,
} from './rows.ts'

export interface LargeCase {
  megabytes: number
  link: LinkName
  works: readonly LargeWork[]
  rounds: number
}

const links: Record<LinkName, Link> = { local: { rttMs: 0 }, vpn: { rttMs: 50, uplinkMbit: 20, downlinkMbit: 20 } }

interface Sample {
  tool: 'own' | 'byHand' | 'released'
  name: RowName
  seconds: number
  cpuSeconds: number
  memoryMiB: number
  passedMiB: number | undefined
  load: number
}

/** Each tool restores the snapshot on reset hosts, and then does the other work with that cluster. */
export async function measureLarge(about: LargeCase, bench: Bench): Promise<Omit<LargeRow, 'date' | 'program'>[]> {
  const { megabytes, link, works, rounds } = about
  const snapshot = await snapshotOfSize(megabytes, bench.release, works.find(isShape))
  const names = nodes.slice(0, 3)
  const hostAccess = await openWays(names, links[link], bench.folder)
  // `inspect` needs no hosts.
  const needsHosts = works.some((work) => work !== 'inspect')
  const needsRestore = needsHosts && !works.some(isShape)
  const wanted = largeWorks.filter((work) =>
    work === 'restore' ? needsRestore : works.includes(work) && (work !== 'inspect' || link === 'local'),
  )
  const tools: Sample['tool'][] = bench.released === undefined ? ['own', 'byHand'] : ['own', 'byHand', 'released']
  const samples: Sample[] = []
  try {
    for (let round = 1; round <= rounds; round++)
      for (const tool of round % 2 === 1 ? tools : tools.toReversed()) {
        if (needsHosts) await labReset(names)
        const site = await makeSite({
          ...bench,
          ways: hostAccess,
          folder: await mkdtemp(join(bench.folder, `${tool}-`)),
        })
        for (const work of wanted)
          for (const sample of await samplesOf({ tool, work, site, snapshot, link })) {
            if (works.includes(work)) samples.push(sample)
            bench.say(`${megabytes} MB, ${link}, ${round}: ${sample.name}, ${tool}: ${sample.seconds.toFixed(2)} s`)
          }
        await rm(site.folder, { recursive: true })
      }
  } finally {
    await hostAccess.close()
  }
  return rowNames.flatMap((name) => {
    const same = samples.filter((sample) => sample.name === name)
    if (same.length === 0) return []
    const of = (tool: Sample['tool']): Cell => cellOf(same.filter((sample) => sample.tool === tool))
    const load = median(same.map((sample) => sample.load))
    const released = tools.includes('released') && { released: of('released') }
    return [{ name, megabytes, link, rounds, load, own: of('own'), byHand: of('byHand'), ...released }]
  })
}

interface Turn {
  tool: Sample['tool']
  work: LargeWork
  site: Site
  snapshot: string
  link: LinkName
}

async function samplesOf(turn: Turn): Promise<Sample[]> {
  const { tool, work, site } = turn
  const dead = kindOf(work) === 'recover' ? site.ways.hosts.slice(1).map(({ name }) => name) : []
  if (work === 'killed') await killSurvivor(site)
  if (kindOf(work) === 'restore') await evict(turn.snapshot)
  for (const name of dead) await pauseHost(name)
  const ended = new AbortController()
  if (work === 'patient') await readPatiently(site, ended.signal)
  // The survivor notices that it has no quorum.
  if (dead.length > 0) await sleep(3000)
  const passedMiB = (): number | undefined => {
    const bytes = site.ways.bytes()
    return bytes && (bytes.sent + bytes.received) / 2 ** 20
  }
  passedMiB()
  const writing = work === 'save' || work === 'inspect' ? undefined : firstWrite(site, ended.signal)
  const passedFirst = writing?.then(passedMiB)
  const joining = writing && work === 'restore' ? allVoters(site, ended.signal, writing) : undefined
  try {
    const { cost } = await measure(commandOf(turn), site.folder, 3_600_000).finally(() => ended.abort())
    const seconds = await writing
    const early = await passedFirst
    const rest = passedMiB()
    const total = { tool, ...cost, passedMiB: rest === undefined ? rest : rest + (early ?? 0), load: loadavg()[0] ?? 0 }
    if (work === 'save' || work === 'inspect') return [{ ...total, name: work }]
    if (seconds === undefined) throw new LabError(`after ${work}, the cluster of ${tool} accepts no write`)
    const first = { ...total, name: work, seconds, passedMiB: early }
    if (work !== 'restore') return [first]
    const votersSeconds = await joining
    if (votersSeconds === undefined) throw new LabError(`after the restore by ${tool}, not all members accept writes`)
    return [first, { ...total, name: 'voters', seconds: votersSeconds }]
  } finally {
    for (const name of dead) await unpauseHost(name)
  }
}

function commandOf({ tool, work, site, snapshot, link }: Turn): Command {
  const { folder, ways: hostAccess, release } = site
  const file = work === 'save' ? join(folder, 'saved.db') : snapshot
  const members = hostAccess.hosts.map(({ name, address }) => `${name}=${address}`)
  if (tool === 'byHand')
    return {
      args: [byHand, work === 'killed' ? work : kindOf(work), folder, file, ...members],
      env: { SSH_CONFIG: hostAccess.sshConfig, RELEASE: release.folder, COMPRESSION: link === 'local' ? 'no' : 'yes' },
    }
  const inventory = ['-i', join(folder, inventoryName)]
  const words = {
    restore: ['snapshot', 'restore', file, '--yes', ...inventory],
    save: ['snapshot', 'save', file, ...inventory],
    inspect: ['snapshot', 'status', file],
    recover: ['recover', ...(work === 'unnamed' ? [] : ['--gone', 'node2,node3']), '--yes', ...inventory],
  }
  const command = ownCommand(
    words[kindOf(work)],
    { folder, program: tool === 'released' ? site.released : undefined },
    [],
  )
  if (work !== 'unnamed') return command
  // The user has typed the answer already.
  const line = command.args.map((word) => `'${word}'`).join(' ')
  return { ...command, args: ['sh', '-c', 'echo y | script -qec "$0" /dev/null', line] }
}

function kindOf(work: LargeWork): (typeof mainWorks)[number] {
  if (isShape(work)) return 'restore'
  return work === 'killed' || work === 'patient' || work === 'unnamed' ? 'recover' : work
}

const byHand = join(import.meta.dirname, '../peers/by-hand.sh')

function cellOf(same: readonly Sample[]): Cell {
  const passed = same.flatMap(({ passedMiB }) => passedMiB ?? [])
  return {
    seconds: figure(same.map(({ seconds }) => seconds)),
    cpuSeconds: median(same.map(({ cpuSeconds }) => cpuSeconds)),
    memoryMiB: Math.max(...same.map(({ memoryMiB }) => memoryMiB)),
    ...(passed.length > 0 && { passedMiB: median(passed) }),
  }
}
