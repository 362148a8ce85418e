import type { Many } from './many.ts'
import { linkText, type Measured } from './situation.ts'
import type { Tool, Work } from './tools.ts'
import type { Link } from './ways.ts'

export interface Verdict {
  what: string
  value: number
  limit: number
  unit: string
  isWithin: boolean
  /** The reason why the value may exceed the limit. */
  why: string
}

export interface Results {
  measured: readonly Measured[]
  many?: Many
  /** The time of `etcd-deploy --version`, in seconds. */
  versionSeconds?: number
}

/** Compares the results with the targets. Targets without a measurement are left out. */
export function verdicts({ measured, many, versionSeconds }: Results): Verdict[] {
  return [
    ...targets.flatMap((target) => ratio(measured, target)),
    ...measured.flatMap(processVerdict),
    ...(versionSeconds === undefined
      ? []
      : [verdict('--version', versionSeconds * 1000, { limit: 100, unit: 'ms', why: whys.version })]),
    ...(many?.steps ?? []).slice(-1).flatMap(({ cpuMsPerHost, memoryMiBPerHost }) => [
      verdict('status of many clusters, CPU a host', cpuMsPerHost, { limit: 20, unit: 'ms', why: whys.many }),
      verdict('status of many clusters, memory a host', memoryMiBPerHost, {
        limit: 1.5,
        unit: 'MiB',
        why: whys.many,
      }),
    ]),
  ]
}

interface Target extends Link {
  /** Three by default. */
  hosts?: number
  work: Exclude<Work, 'replace' | 'shared noop'>
  /** The time is compared with the fastest of these. */
  against: readonly { tool: Tool; work: Work }[]
  called: string
  limit: number
}

const shells = (['shell', 'shell packed'] as const).map((tool) => ({ tool, work: 'fresh' as const }))

const rerun = { against: [{ tool: 'etcd-deploy', work: 'noop' }], called: 'noop' } as const

const targets: readonly Target[] = [
  { work: 'fresh', rttMs: 0, against: shells, called: 'shell', limit: 1.2 },
  { work: 'fresh', rttMs: 0, withSudo: true, against: shells, called: 'shell as root', limit: 1.7 },
  { work: 'fresh', rttMs: 0, uplinkMbit: 1000, against: shells, called: 'shell', limit: 1.15 },
  { work: 'fresh', rttMs: 100, against: shells, called: 'shell', limit: 1 },
  { work: 'fresh', hosts: 5, rttMs: 0, against: shells, called: 'shell on five hosts', limit: 1.3 },
  { work: 'fresh', rttMs: 0, against: [{ tool: 'released', work: 'fresh' }], called: 'the last release', limit: 1 },
  { work: 'rotate', rttMs: 0, ...rerun, limit: 2.3 },
  ...[0, 100].flatMap((rttMs): Target[] => [
    {
      work: 'noop',
      rttMs,
      against: [{ tool: 'shell', work: 'noop' }],
      called: 'a login on each host',
      limit: rttMs === 0 ? 1.8 : 1.3,
    },
    { work: 'status', rttMs, ...rerun, limit: rttMs === 0 ? 1.3 : 1.15 },
    { work: 'rotate', rttMs, against: [{ tool: 'pyinfra', work: 'rotate' }], called: 'pyinfra', limit: 0.9 },
    { work: 'restart', rttMs, against: [{ tool: 'pyinfra', work: 'restart' }], called: 'pyinfra', limit: 0.5 },
  ]),
]

function ratio(measured: readonly Measured[], { work, against, called, limit, ...link }: Target): Verdict[] {
  const same = measured.filter((each) => each.hosts === (link.hosts ?? 3) && linkText(each) === linkText(link))
  const secondsOf = (by: { tool: Tool; work: Work }): number[] =>
    same.flatMap((each) => (each.tool === by.tool && each.work === by.work ? [each.seconds.median] : []))
  const [ours] = secondsOf({ tool: 'etcd-deploy', work })
  const theirs = against.flatMap(secondsOf)
  if (ours === undefined || theirs.length === 0) return []
  const what = `${work}, ${linkText(link)}, against ${called}`
  return [verdict(what, ours / Math.min(...theirs), { limit, unit: '×', why: whys[work] })]
}

const mostProcesses: Partial<Record<Work, number>> = { fresh: 280, noop: 50 }

function processVerdict(measured: Measured): Verdict[] {
  const { tool, work, rttMs, processes } = measured
  const limit = tool === 'etcd-deploy' && rttMs === 0 && isPlain(measured) ? mostProcesses[work] : undefined
  if (limit === undefined || processes === undefined) return []
  return [verdict(`${work}, on one host`, processes, { limit, unit: 'processes', why: whys.processes })]
}

/** True for three hosts without a limited uplink or sudo. */
export function isPlain({ hosts, uplinkMbit, withSudo }: Measured): boolean {
  return hosts === 3 && uplinkMbit === undefined && withSudo === undefined
}

function verdict(what: string, value: number, rest: Pick<Verdict, 'limit' | 'unit' | 'why'>): Verdict {
  return { what, value, ...rest, isWithin: value <= rest.limit }
}

const whys = {
  fresh: `**A new cluster**: the script assumes empty hosts, sends everything at once and checks nothing. etcd-deploy first reads and
  locks each host, verifies the checksum of each file and syncs it to disk before it replaces the old one, and starts no member before all
  hosts are ready. It also sends etcdutl, half as much again, while the members start. The table of steps shows what each precaution costs.
  Here the controller and the hosts share their cores, so the transfer waits for the processor, and a second SSH channel gains little.`,
  noop: `**Nothing to change**: it is compared with a mere SSH login. etcd-deploy first starts Node.js and loads the inventory, which is a program;
  after the login it reads each host with one script. The table of an \`up\` that has nothing to change shows both times. In
  \`node --cpu-prof\`, loading the modules takes about a sixth of the controller's time, and garbage collection 4%. No other function has
  more than 2%: most of it is code that runs for the first time.`,
  status: `**Status**: in addition to what an \`up\` reads, it reads the rejected clients, shakes hands with the client and peer port of each
  member, and fetches its metrics. All that runs at the same time, but takes more round trips than one command.`,
  rotate: `**New certificates**: etcd-deploy tries the new certificate on one member first, and then proves with handshakes that each member uses its
  new one and accepts those of all others.`,
  restart: `**Restarts**: before each member goes down, all hosts are read again, and the leadership is handed over. pyinfra checks only the member that
  it restarts.`,
  many: `**Many clusters**: the answers of each host are parsed and compared, and the certificates of its member are read with a TLS
  handshake with each of its ports. \`node --cpu-prof\` shows no single large part: SSH packets take about a quarter of the time, and TLS
  handshakes, certificates, the desired state, the metrics and garbage collection less than a tenth each.`,
  processes: `**Processes**: without changes, the login takes 8, three requests with etcdctl 15, and the check of the peer ports 9. Most others read
  one fact each. For a new cluster, each host is read three times, and each group of files is received, verified, synced and renamed.`,
  version: '**The start**: Node.js starts, and loads the code that parses the command line.',
}
