import type { Facts } from '../facts.ts'
import { ranked } from '../numbers.ts'
import { lengthMs, type Span } from '../spans.ts'
import { clockText, msText } from '../wording.ts'

export interface Job extends Span {
  host: string
  name: string
  cpuMs: number
  hasEnded: boolean
}

/** The services that have started in the period, as by a timer. */
export function jobsIn(facts: Facts): Job[] {
  const jobs: Job[] = []
  const latest = new Map<string, Job>()
  for (const { kind, host, name = '', atMs, cpuMs = 0 } of facts.withEarlier('job-begin', 'job-end')) {
    const known = latest.get(`${host} ${name}`)
    if (kind === 'job-end') {
      if (known !== undefined) Object.assign(known, { toMs: atMs, hasEnded: true, cpuMs: Math.max(cpuMs, known.cpuMs) })
    } else if (known === undefined || known.hasEnded || atMs > known.fromMs + 50_000) {
      const job = { host, name, fromMs: atMs, toMs: atMs, cpuMs, hasEnded: false }
      latest.set(`${host} ${name}`, job)
      jobs.push(job)
    }
  }
  const boots = facts.withEarlier('boot')
  const isOfBoot = (job: Job): boolean =>
    boots.some(({ host, atMs }) => host === job.host && Math.abs(job.fromMs - atMs) < 10_000)
  return jobs.filter((job) => !isOfBoot(job))
}

/** The jobs that began before the trouble and lasted into it. The closest fit comes first. */
export function jobsAround(jobs: readonly Job[], span: Span): Job[] {
  const fitting = jobs.filter((job) => {
    if (job.fromMs > span.fromMs + 5000) return false
    return job.hasEnded ? job.toMs >= span.fromMs && lengthMs(job) >= 1000 : job.fromMs >= span.fromMs - 30_000
  })
  return ranked(fitting, (job) => -Math.abs(job.fromMs - span.fromMs) - Math.abs(job.toMs - span.toMs)).slice(0, 3)
}

/** The sample does not tell when its trouble began, so all jobs of the last minutes fit if they still run. */
export function newJobs(jobs: readonly Job[], now: Span): Job[] {
  // cron logs no end.
  return jobs
    .filter(({ name, hasEnded, fromMs }) => name !== 'cron' && !hasEnded && fromMs >= now.fromMs - 600_000)
    .slice(-3)
}

export function jobText({ name, host, fromMs, toMs, hasEnded, cpuMs }: Job): string {
  if (!hasEnded) return `${name === 'cron' ? 'a job of cron' : name} started on ${host} at ${clockText(fromMs)}`
  const used = cpuMs >= 1000 ? `, and used ${msText(cpuMs)} of processor time` : ''
  return `${name} ran on ${host} from ${clockText(fromMs)} to ${clockText(toMs)}${used}`
}
