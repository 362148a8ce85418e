import { mkdtemp } from 'node:fs/promises'
import { join } from 'node:path'

import { hostOutput, labReset, nodes } from '../test/lab/lab.ts'
import { hostsCpuSeconds } from './hosts-cpu.ts'
import { measure, type Cost } from './measure.ts'
import { figure, median, medians, type Figure } from './median.ts'
import { eventsIn, freshPhasesOf, lookPhasesOf, rotatePhasesOf, summaryIn, type Phases } from './profile.ts'
import type { Release } from './release.ts'
import { addSharedState, makeSite, type Site } from './site.ts'
import { commandFor, works, type Tool, type Work } from './tools.ts'
import { openWays, type Link } from './ways.ts'

export interface Situation extends Link {
  hosts: number
  works: readonly Work[]
  tools: readonly Tool[]
}

/** The result of one tool for one kind of work, over all rounds. */
export interface Measured extends Link {
  hosts: number
  tool: Tool
  work: Work
  seconds: Figure
  cpuSeconds: number
  /** The CPU time of all hosts together, with that of etcd. */
  hostsCpuSeconds?: number
  memoryMiB: number
  /** The processes and threads that the first host has started, with those of the SSH login. */
  processes?: number
  /** Data sent to and received from each host. Only a relay can count it. */
  sentMiB?: number
  receivedMiB?: number
  /** Commands on each host and the time of each phase. Only etcd-deploy reports them. */
  commands?: number
  phases?: Phases
}

export interface Bench {
  rounds: number
  release: Release
  bin: string
  released?: string | undefined
  folder: string
  say(line: string): void
}

/** In each round every tool runs on reset hosts, and another tool begins. So other load on the machine affects all tools equally. */
export async function measureSituation(situation: Situation, bench: Bench): Promise<Measured[]> {
  const { works: wanted, hosts, tools, ...link } = situation
  const names = nodes.slice(0, hosts)
  const hostAccess = await openWays(names, link, bench.folder)
  const samples: Sample[] = []
  try {
    for (let round = 1; round <= bench.rounds; round++) {
      const first = (round - 1) % tools.length
      for (const tool of [...tools.slice(first), ...tools.slice(0, first)]) {
        await labReset(names)
        // With a new directory the other tools, too, begin without certificates.
        const folder = await mkdtemp(join(bench.folder, `${tool}-`))
        const site = await makeSite({ ...bench, ways: hostAccess, folder, withSudo: link.withSudo })
        for (const work of works.filter((each) => each === 'fresh' || wanted.includes(each))) {
          const sample = await sampleOf(tool, work, site)
          if (sample === undefined || !wanted.includes(work)) continue
          samples.push(sample)
          bench.say(`${linkText(link)}, ${hosts} hosts, ${round}: ${work} ${tool} ${sample.cost.seconds.toFixed(2)} s`)
        }
      }
    }
  } finally {
    await hostAccess.close()
  }
  // Later work uses three hosts. Members without their peers would keep a processor busy with elections.
  if (hosts > 3) await labReset(names.slice(3))
  const alike = Map.groupBy(samples, ({ tool, work }) => `${tool} ${work}`)
  return [...alike.values()].flatMap((same) => {
    const last = same.at(-1)
    return last === undefined ? [] : [{ ...link, hosts, ...measured(same, last, hosts) }]
  })
}

export function linkText({ rttMs, uplinkMbit, withSudo }: Link): string {
  return `${rttMs} ms${uplinkMbit === undefined ? '' : `, ${uplinkMbit} Mbit/s up`}${withSudo ? ', sudo' : ''}`
}

interface Sample {
  tool: Tool
  work: Work
  cost: Cost
  hostsCpu: number
  processes: number
  bytes: { sent: number; received: number } | undefined
  stdout: string
}

async function sampleOf(tool: Tool, work: Work, site: Site): Promise<Sample | undefined> {
  const command = commandFor(tool, work, site)
  if (command === undefined) return undefined
  if (work === 'shared noop') {
    await addSharedState(site)
    // The first run stores the state.
    await measure(command, site.folder)
  }
  // As in any cluster in use, the leader then lacks its first entries, and sends a snapshot to a new member.
  if (work === 'replace') await hostOutput('node1', 'for n in $(seq 120); do etcdctl put key/$n value; done')
  site.ways.bytes()
  const names = site.ways.hosts.map(({ name }) => name)
  const cpuBefore = await hostsCpuSeconds(names)
  const first = await lastPid()
  const before = await lastPid()
  const { cost, stdout } = await measure(command, site.folder)
  const ofReading = before - first
  const processes = (await lastPid()) - before - ofReading
  const hostsCpu = (await hostsCpuSeconds(names)) - cpuBefore
  return { tool, work, cost, bytes: site.ways.bytes(), stdout, processes, hostsCpu }
}

async function lastPid(): Promise<number> {
  return Number(await hostOutput('node1', 'cat /proc/sys/kernel/ns_last_pid'))
}

function measured(same: readonly Sample[], { tool, work, bytes, stdout }: Sample, hosts: number) {
  const events = tool === 'etcd-deploy' ? eventsIn(stdout) : []
  const summary = summaryIn(events)
  const phasesOf = summary && profiles[work]
  const mib = (total: number): number => total / hosts / 2 ** 20
  return {
    tool,
    work,
    seconds: figure(same.map(({ cost }) => cost.seconds)),
    cpuSeconds: median(same.map(({ cost }) => cost.cpuSeconds)),
    hostsCpuSeconds: median(same.map(({ hostsCpu }) => hostsCpu)),
    memoryMiB: median(same.map(({ cost }) => cost.memoryMiB)),
    processes: median(same.map(({ processes }) => processes)),
    ...(bytes && { sentMiB: mib(bytes.sent), receivedMiB: mib(bytes.received) }),
    ...(summary && { commands: Math.max(...Object.values(summary.commands)) }),
    ...(phasesOf && { phases: medians(same.map((each) => phasesOf(eventsIn(each.stdout), each.cost.seconds))) }),
  }
}

const profiles: Partial<Record<Work, typeof rotatePhasesOf>> = {
  fresh: freshPhasesOf,
  noop: lookPhasesOf,
  rotate: rotatePhasesOf,
}
