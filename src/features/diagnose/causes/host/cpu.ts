import type { Cause, Suspect } from '../../cause.ts'
import type { Facts } from '../../facts.ts'
import { ranked } from '../../numbers.ts'
import type { HostRecord, Sample } from '../../recording.ts'
import { hintsFromCounter } from '../../signs/leftovers.ts'
import { during } from '../../spans.ts'
import { listText, msText, percent } from '../../wording.ts'

export const cpuStarved: Cause = {
  finding: 'cpu-starved',
  victimOf: ['login-storm', 'huge-reads', 'read-flood'],
  find: (facts) => [
    ...facts.hosts.flatMap((host) => present(facts, host)),
    ...crowded(facts),
    ...hintsFromCounter(
      facts,
      ({ sample }) => sample?.etcd?.sinceStart.throttledMs,
      hint('a CPU quota has held it back'),
    ),
    ...hintsFromCounter(facts, ({ sample }) => sample?.etcd?.sinceStart.waitMs, hint('it has waited for a processor')),
  ],
  next: () => ['remove the CPU quota, move other programs away, or give the host more cores of its own'],
}

function present(facts: Facts, { name, sample }: HostRecord): Suspect[] {
  if (sample?.etcd === undefined) return []
  const { seconds, cores, stolenShare, etcd } = sample
  const [program] = ranked(sample.programs, ({ cpuMs }) => cpuMs)
  const taken = (program?.cpuMs ?? 0) / 1000 / seconds
  const isCapped = etcd.throttledShare >= 0.25
  const hasRival = waitsLong(sample) && taken >= cores / 4
  const isStolen = facts.hosts.some((other) => stolenShare >= 0.2 + (other.sample?.stolenShare ?? 1))
  if (!isCapped && !hasRival && !isStolen) return []
  if (!facts.hurts(facts.now, name) && etcd.throttledShare < 0.75 && etcd.waitMs < 1000 * seconds) return []
  const evidence = [
    isCapped && `a CPU quota stopped it in ${percent(etcd.throttledShare)} of the periods`,
    waitText(name, sample),
    program !== undefined && program.cpuMs > etcd.runMs && `${program.name} uses ${percent(taken)} of a core`,
  ]
  const message = `etcd on ${name} gets too little processor time`
  return [{ span: facts.now, hosts: [name], certainty: isCapped ? 'certain' : 'likely', message, evidence }]
}

/** No program and no host stands out, as with many small programs, or with guests of one busy machine. */
function crowded(facts: Facts): Suspect[] {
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

function waitsLong({ etcd, seconds, stolenShare }: Sample): boolean {
  return stolenShare >= 0.2 || (etcd !== undefined && etcd.waitMs > Math.max(2 * etcd.runMs, 200 * seconds))
}

function waitText(name: string, { etcd, busyShare, stolenShare }: Sample): string {
  const times = `ran for ${msText(etcd?.runMs ?? 0)} and waited ${msText(etcd?.waitMs ?? 0)}`
  const stolen = stolenShare >= 0.05 ? `; the hypervisor took ${percent(stolenShare)}` : ''
  return `etcd's threads on ${name} ${times} for the processors, which were ${percent(busyShare)} busy${stolen}`
}

function hint(what: string) {
  return (host: string, ownMs: number, othersMs: number) => ({
    message: `etcd on ${host} got too little processor time`,
    evidence: [`since its start, ${what} for ${msText(ownMs)}; for the others, that is ${msText(othersMs)}`],
  })
}
