import type { Cause, Suspect } from '../../cause.ts'
import type { DiagnosisFacts } from '../../facts.ts'
import { ranked } from '../../numbers.ts'
import type { HostRecord, RecordedSample } from '../../recording.ts'
import { hintsFromCounter } from '../../signs/counter-hints.ts'
import { during } from '../../spans.ts'
import { listText, msText, percent } from '../../wording.ts'

/**
 * Finds members that get too little processor time: in the sample (the measurement at `facts.now`), or by the counters
 * since their start.
 */
export const cpuStarved: Cause = {
  finding: 'cpu-starved',
  explainedBy: ['login-storm', 'huge-reads', 'read-flood'],
  find: (facts) => [
    ...facts.hosts.flatMap((host) => starvedDuringSample(facts, host)),
    ...overloadedHosts(facts),
    ...hintsFromCounter(
      facts,
      ({ sample }) => sample?.etcd?.sinceStart.throttledMs,
      hint('a CPU quota has held it back'),
    ),
    ...hintsFromCounter(facts, ({ sample }) => sample?.etcd?.sinceStart.waitMs, hint('it has waited for a processor')),
  ],
  next: () => ['remove the CPU quota, move other programs away, or give the host more cores of its own'],
}

function starvedDuringSample(facts: DiagnosisFacts, { name, sample }: HostRecord): Suspect[] {
  if (sample?.etcd === undefined) return []
  const { seconds, cores, stolenShare, etcd } = sample
  const [program] = ranked(sample.programs, ({ cpuMs }) => cpuMs)
  const programCores = (program?.cpuMs ?? 0) / 1000 / seconds
  const isCapped = etcd.throttledShare >= 0.25
  const hasRival = waitsLong(sample) && programCores >= cores / 4
  // The hypervisor takes at least 20 percentage points more from this host than from some other.
  const isStolen = facts.hosts.some((other) => stolenShare >= 0.2 + (other.sample?.stolenShare ?? 1))
  if (!isCapped && !hasRival && !isStolen) return []
  // If clients have noticed no trouble, report only extreme throttling or waiting.
  if (!facts.clientsSuffer(facts.now, name) && etcd.throttledShare < 0.75 && etcd.waitMs < 1000 * seconds) return []
  const evidence = [
    isCapped && `a CPU quota stopped it in ${percent(etcd.throttledShare)} of the periods`,
    waitText(name, sample),
    program !== undefined && program.cpuMs > etcd.runMs && `${program.name} uses ${percent(programCores)} of a core`,
  ]
  const message = `etcd on ${name} gets too little processor time`
  return [{ span: facts.now, hosts: [name], certainty: isCapped ? 'certain' : 'likely', message, evidence }]
}

/**
 * Finds overloaded processors where no single program or host stands out, as with many small programs, or with virtual
 * machines on one busy hypervisor.
 */
function overloadedHosts(facts: DiagnosisFacts): Suspect[] {
  const waiting = facts.hosts.flatMap(({ name, sample }) => (sample && waitsLong(sample) ? [{ name, sample }] : []))
  if (waiting.length === 0) return []
  const hosts = waiting.map(({ name }) => name)
  return during(facts.incidents, facts.now).map((span) => ({
    span,
    hosts,
    certainty: 'possible',
    message: `the processors of ${listText(hosts)} are overloaded`,
    evidence: waiting.map(({ name, sample }) => waitText(name, sample)),
  }))
}

/** Whether the hypervisor takes a fifth of the time, or etcd waits a fifth of the time and twice as long as it runs. */
function waitsLong({ etcd, seconds, stolenShare }: RecordedSample): boolean {
  return stolenShare >= 0.2 || (etcd !== undefined && etcd.waitMs > Math.max(2 * etcd.runMs, 200 * seconds))
}

function waitText(name: string, { etcd, busyShare, stolenShare }: RecordedSample): string {
  const times = `ran for ${msText(etcd?.runMs ?? 0)} and waited ${msText(etcd?.waitMs ?? 0)}`
  const stolen = stolenShare >= 0.05 ? `; the hypervisor took ${percent(stolenShare)}` : ''
  return `etcd's threads on ${name} ${times} for the processors, which were ${percent(busyShare)} busy${stolen}`
}

function hint(what: string) {
  return (host: string, hostMs: number, othersMs: number) => ({
    message: `etcd on ${host} got too little processor time`,
    evidence: [`since its start, ${what} for ${msText(hostMs)}; for the others, that is ${msText(othersMs)}`],
  })
}
