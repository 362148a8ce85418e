import type { DiagnosisFacts } from '../facts.ts'
import { ranked } from '../numbers.ts'
import { lengthMs, type TimeSpan } from '../spans.ts'
import { clockText, msText } from '../wording.ts'

/** One run of a systemd service or cron job on a host, which may have competed with etcd for disk or processors. */
export interface HostJob extends TimeSpan {
  host: string
  name: string
  cpuMs: number
  hasEnded: boolean
}

/** The services that have started in the period, as by a timer. */
export function jobsIn(facts: DiagnosisFacts): HostJob[] {
  const jobs: HostJob[] = []
  const latest = new Map<string, HostJob>()
  for (const { kind, host, name = '', atMs, cpuMs = 0 } of facts.withEarlier('job-begin', 'job-end')) {
    // systemd logs both "starting" and "started", so a second begin within 50 s belongs to the same job.
    const known = latest.get(`${host} ${name}`)
    if (kind === 'job-end') {
      if (known !== undefined) Object.assign(known, { toMs: atMs, hasEnded: true, cpuMs: Math.max(cpuMs, known.cpuMs) })
    } else if (known === undefined || known.hasEnded || atMs > known.fromMs + 50_000) {
      const job = { host, name, fromMs: atMs, toMs: atMs, cpuMs, hasEnded: false }
      latest.set(`${host} ${name}`, job)
      jobs.push(job)
    }
  }
  // A boot starts all services, so leave out those that started around one.
  const boots = facts.withEarlier('boot')
  const isOfBoot = (job: HostJob): boolean =>
    boots.some(({ host, atMs }) => host === job.host && Math.abs(job.fromMs - atMs) < 10_000)
  return jobs.filter((job) => !isOfBoot(job))
}

/** The jobs that began before the trouble and lasted into it. The closest fit comes first. */
export function jobsAround(jobs: readonly HostJob[], span: TimeSpan): HostJob[] {
  const fitting = jobs.filter((job) => {
    if (job.fromMs > span.fromMs + 5000) return false
    return job.hasEnded ? job.toMs >= span.fromMs && lengthMs(job) >= 1000 : job.fromMs >= span.fromMs - 30_000
  })
  return ranked(fitting, (job) => -Math.abs(job.fromMs - span.fromMs) - Math.abs(job.toMs - span.toMs)).slice(0, 3)
}

/**
 * The jobs that started in the last ten minutes and still run. Any of them may be the cause, because the sample does
 * not tell when its trouble began.
 */
export function newJobs(jobs: readonly HostJob[], sampleSpan: TimeSpan): HostJob[] {
  // cron does not log the end of a job, so its jobs always seem to run.
  return jobs
    .filter(({ name, hasEnded, fromMs }) => name !== 'cron' && !hasEnded && fromMs >= sampleSpan.fromMs - 600_000)
    .slice(-3)
}

export function jobText({ name, host, fromMs, toMs, hasEnded, cpuMs }: HostJob): string {
  if (!hasEnded) return `${name === 'cron' ? 'a job of cron' : name} started on ${host} at ${clockText(fromMs)}`
  const used = cpuMs >= 1000 ? `, and used ${msText(cpuMs)} of processor time` : ''
  return `${name} ran on ${host} from ${clockText(fromMs)} to ${clockText(toMs)}${used}`
}
