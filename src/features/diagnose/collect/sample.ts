import { plainWord } from '#base/plain-word.ts'
import { shellFile } from '#base/shell-file.ts'
import { parseTcpSockets } from '#observe/sockets.ts'
import { highest, ranked, ratio, sum } from '../numbers.ts'
import { sampleSchema, type HostRecord, type RecordedSample } from '../recording.ts'
import { trafficBetween } from './sockets.ts'
import { readLines, type RecordingSource } from './source.ts'
import { unitWord } from './system-lines.ts'

export const sampleS = 10

/** One reading of a host: the lines of each file in /proc and /sys, and the output of a few commands. */
type Counters = Map<string, string[]>

export interface Peers {
  ports: readonly number[]
  /** The nodes, by the addresses of their hosts. */
  names: ReadonlyMap<string, string>
}

/**
 * Measures a host for `sampleS` seconds: sample.sh prints the kernel's counters twice, and the sample is their growth.
 * Also returns bounds for how far the host's clock is ahead of ours.
 */
export async function readSample(
  source: RecordingSource,
  peers: Peers,
): Promise<Pick<HostRecord, 'sample' | 'clock' | 'gaps'>> {
  const { node, unit, dataDir } = source
  const ports = [
    `sport = :${node.client.port}`,
    `sport = :${node.peer.port}`,
    ...peers.ports.map((port) => `dport = :${port}`),
  ]
  // `node.found` has the process of a member that another tool has set up. Otherwise, the script asks the unit.
  const args = [unit, node.found?.pid ?? '', String(sampleS), dataDir, `( ${ports.join(' or ')} )`]
  const readings: Counters[] = []
  const sentMs = Date.now()
  let clock: HostRecord['clock']
  await readLines(source, 'sample the host', { text: sampleScript, args }, (line) => {
    if (line === '#reading' && readings.length < 2) return void readings.push(new Map())
    const [, file = '', rest = ''] = /^([^:]*):(.*)/s.exec(line) ?? []
    const hostMs = file === 'clock' && readings.length === 0 ? Math.round(1000 * Number.parseFloat(rest)) : 0
    // The host has read its clock between `sentMs` and now. The recording's schema has no times from 1e14 on.
    if (hostMs > 0 && hostMs < 1e14) clock = { leastMs: hostMs - Date.now(), mostMs: hostMs - sentMs }
    // Append the line to those of its file, or begin that list.
    if (readings.at(-1)?.get(file)?.push(rest) === undefined) readings.at(-1)?.set(file, [rest])
  })
  const [before = new Map(), after = new Map()] = readings
  const sample = sampleSchema.parse({ ...hostBetween(before, after), ...networkBetween(before, after, source, peers) })
  return { sample, clock, gaps: after.has('ss') ? [] : ['ss'] }
}

const sampleScript = shellFile(import.meta.url, './sample.sh')

function hostBetween(before: Counters, after: Counters): Omit<RecordedSample, 'clients' | 'peers'> {
  // The columns, in clock ticks: user, nice, system, idle, iowait, irq, softirq, steal.
  const earlier = numbers(before, '/proc/stat', 'cpu ')
  const ticks = numbers(after, '/proc/stat', 'cpu ')
    .slice(0, 8)
    .map((each, index) => Math.max(0, each - (earlier[index] ?? 0)))
  const totalTicks = sum(ticks, Number)
  const [, , , idle = 0, ioWait = 0, , , stolen = 0] = ticks
  const pid = firstNumber(after, 'pid')
  const [blocks = 0, blockBytes] = numbers(after, 'free')
  return {
    seconds: rounded(firstNumber(after, '/proc/uptime') - firstNumber(before, '/proc/uptime')),
    // /proc/stat has a line for each core, and one for their sum.
    cores: (after.get('/proc/stat')?.length ?? 1) - 1,
    busyShare: rounded(ratio(totalTicks - idle - ioWait, totalTicks)),
    stolenShare: rounded(ratio(stolen, totalTicks)),
    memoryBytes: 1024 * firstNumber(after, '/proc/meminfo', 'MemTotal:'),
    availableBytes: 1024 * firstNumber(after, '/proc/meminfo', 'MemAvailable:'),
    freeDiskBytes: blockBytes && blocks * blockBytes,
    deviceBytes: after.has('device') ? Math.max(0, deviceBytes(after) - deviceBytes(before)) : undefined,
    etcd: after.has(`/proc/${pid}/stat`) ? memberBetween(before, after, pid) : undefined,
    programs: programsBetween(before, after, pid),
  }
}

function deviceBytes(counters: Counters): number {
  return sum(counters.get('device') ?? [], (line) => {
    const [, , readSectors = 0, , , , writtenSectors = 0] = numbersIn(line)
    return 512 * (readSectors + writtenSectors)
  })
}

function memberBetween(before: Counters, after: Counters, pid: number): RecordedSample['etcd'] {
  const files = (pattern: RegExp): string[] => [...after.keys()].filter((file) => pattern.test(file))
  const growth = (read: (counters: Counters) => number): number => Math.max(0, read(after) - read(before))
  const growthIn = (file: string, label = ''): number => growth((counters) => firstNumber(counters, file, label))
  // The schedstat of a thread has its nanoseconds on a processor (column 0), and in the run queue (column 1).
  const threadsMs = (column: number) => (counters: Counters) =>
    Math.round(sum(files(/schedstat$/), (file) => numbers(counters, file)[column]) / 1e6)
  const cpuStatFiles = files(/cpu\.stat$/)
  const memoryLimits = files(/memory\.(?:max|high|limit_in_bytes)$/).map((file) => firstNumber(after, file))
  // Between the readings, the script prints 1 or 0 every two seconds: whether a thread waits for I/O (state D).
  const blocked = before.get('blocked') ?? []
  const [used = 0, limit = 0] = numbers(after, 'descriptors')
  return {
    runMs: growth(threadsMs(0)),
    waitMs: growth(threadsMs(1)),
    throttledShare: rounded(
      highest(cpuStatFiles, (file) => ratio(growthIn(file, 'nr_throttled'), growthIn(file, 'nr_periods'))),
    ),
    blockedShare: ratio(sum(blocked, Number), blocked.length),
    isSuspended: [before, after].every((counters) => processIn(counters, pid).state === 'T'),
    majorFaults: growth((counters) => processIn(counters, pid).majorFaults),
    swapBytes: 1024 * firstNumber(after, `/proc/${pid}/status`, 'VmSwap:'),
    // The lowest limit of the member's cgroup and those above it. cgroup v1 shows "no limit" as a huge number.
    memoryLimitBytes: ranked(
      memoryLimits.filter((bytes) => bytes > 0 && bytes < 2 ** 60),
      Number,
    ).at(-1),
    memoryLimitHits: highest(
      files(/memory\.(?:events|failcnt)$/),
      (file) => growthIn(file) + growthIn(file, 'high') + growthIn(file, 'max'),
    ),
    writtenBytes: growthIn(`/proc/${pid}/io`, 'write_bytes:'),
    descriptors: limit > 0 ? { used, limit } : undefined,
    sinceStart: {
      waitMs: threadsMs(1)(after),
      throttledMs: Math.round(
        highest(
          cpuStatFiles,
          (file) => firstNumber(after, file, 'throttled_usec') / 1e3 + firstNumber(after, file, 'throttled_time') / 1e6,
        ),
      ),
    },
  }
}

/**
 * Sums the usage of the other processes by their service, and returns the two largest users each of CPU, disk and
 * memory. Short-lived processes count too, as a parent inherits the counters of its children.
 */
function programsBetween(before: Counters, after: Counters, etcdPid: number): RecordedSample['programs'] {
  const pidsIn = (counters: Counters): number[] =>
    [...counters.keys()]
      .map((file) => Number(/^\/proc\/(\d+)\/stat$/.exec(file)?.[1]))
      .filter((pid) => pid > 1 && pid !== etcdPid)
  const exited = pidsIn(before)
    .filter((pid) => !after.has(`/proc/${pid}/stat`))
    .map((pid) => processIn(before, pid))
  const children = Map.groupBy(exited, ({ parent }) => parent)
  const processes = pidsIn(after).map((pid) => {
    const current = processIn(after, pid)
    // A child that has exited adds its whole usage to its parent, so subtract what it had used before the sample.
    const earlier = [processIn(before, pid), ...(children.get(pid) ?? [])]
    const growth = (figure: 'cpuMs' | 'diskBytes'): number =>
      Math.max(0, current[figure] - sum(earlier, (each) => each[figure]))
    const unit = after.get(`/proc/${pid}/cgroup`)?.[0] ?? ''
    // Name a process after its program if it has no service, or one that runs anything: SSH, cron, a user's session.
    const name = /^(?:$|(?:sshd?|crond?|user)[.@])/.test(unit) ? plainWord(current.name || 'unknown') : unitWord(unit)
    return { name, cpuMs: growth('cpuMs'), diskBytes: growth('diskBytes'), pages: current.pages }
  })
  const programs = [...Map.groupBy(processes, ({ name }) => name)].map(([name, group]) => ({
    name,
    cpuMs: sum(group, ({ cpuMs }) => cpuMs),
    diskBytes: sum(group, ({ diskBytes }) => diskBytes),
    memoryBytes: sum(group, ({ pages }) => pages) * (firstNumber(after, 'page') || 4096),
  }))
  const largest = (figure: 'cpuMs' | 'diskBytes' | 'memoryBytes') =>
    ranked(programs, (each) => each[figure]).slice(0, 2)
  return [...new Set([...largest('cpuMs'), ...largest('diskBytes'), ...largest('memoryBytes')])]
}

/** The numbers of the fields are those of proc_pid_stat(5). A tick has 10 ms. */
function processIn(counters: Counters, pid: number) {
  const line = counters.get(`/proc/${pid}/stat`)?.[0] ?? ''
  const end = line.lastIndexOf(')')
  const fields = line.slice(end + 2).split(' ')
  const field = (number: number): number => Number(fields[number - 3]) || 0
  return {
    name: line.slice(line.indexOf('(') + 1, end),
    state: fields[0],
    parent: field(4),
    majorFaults: field(12),
    cpuMs: 10 * sum([14, 15, 16, 17], field),
    pages: field(24),
    diskBytes: sum(['read_bytes:', 'write_bytes:'], (label) => firstNumber(counters, `/proc/${pid}/io`, label)),
  }
}

function networkBetween(
  before: Counters,
  after: Counters,
  { node }: RecordingSource,
  { names }: Peers,
): Pick<RecordedSample, 'clients' | 'peers'> {
  const earlier = parseTcpSockets(before.get('ss') ?? [])
  const sockets = parseTcpSockets(after.get('ss') ?? [])
  const { clients = [], peers = [] } = Object.groupBy(sockets, ({ local }) =>
    local.port === node.client.port ? 'clients' : 'peers',
  )
  return {
    // Keep the busiest clients. A connection weighs as much as 1000 bytes, so that many idle ones count too.
    clients: ranked(
      trafficBetween(earlier, clients),
      (each) => each.receivedBytes + each.sentBytes + each.queuedBytes + 1000 * each.connections,
    ).slice(0, 100),
    peers: trafficBetween(earlier, peers).flatMap((each) => {
      const peer = names.get(each.address)
      return peer === undefined || peer === node.name ? [] : [{ ...each, peer }]
    }),
  }
}

/** The numbers on the first line of `file` that begins with `label`. */
function numbers(counters: Counters, file: string, label = ''): number[] {
  const line = counters.get(file)?.find((each) => each.startsWith(label)) ?? ''
  return numbersIn(line.slice(label.length))
}

function numbersIn(line: string): number[] {
  return line
    .trim()
    .split(/\s+/)
    .map((word) => Number(word) || 0)
}

function firstNumber(counters: Counters, file: string, label = ''): number {
  return numbers(counters, file, label)[0] ?? 0
}

function rounded(number: number): number {
  return Math.round(100 * number) / 100
}
