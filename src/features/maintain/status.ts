import { suggest } from '#base/suggest.ts'
import { followsLifetime } from '#observe/follows-lifetime.ts'
import { unixSeconds, type StatusFacts, type StatusSection, type StatusWarning } from '#session/status-section.ts'
import { cleanLine } from '#ui/text.ts'
import { ageText } from '#ui/units.ts'
import { dayS, intervalFor, intervalText, isTooSlow, overdueAfterS } from './interval.ts'
import { newestRecord, type LastRun, type Schedule } from './last-run.ts'
import { clientLifetimes, memberLifetimes, shortestRenewed, type Lifetime } from './lifetimes.ts'
import { whyScheduleIsNeeded } from './needs-schedule.ts'

export interface MaintenanceStatus {
  /** Null if no host has recorded a run of `maintain`. */
  lastRun: (LastRun & { ageSeconds: number }) | null
  /**
   * Null if it has only been run by hand. `stopped`: a run is overdue. `tooSlow`: it runs too seldom for `lifetimes`.
   */
  schedule: (Schedule & { stopped: boolean; tooSlow: boolean }) | null
  lifetimes: Lifetime[]
  /** The interval that suits these lifetimes. */
  advisedSeconds: number
}

interface Json {
  maintenance?: MaintenanceStatus
}

/**
 * The section of `status` about `maintain`, the scheduled command that renews certificates: when it last ran, and
 * whether it runs often enough for their lifetimes. It has details only if `maintain` renews this cluster's
 * certificates or an external CA decides their lifetime, which is what `followsLifetime` tests.
 */
export const maintenanceSection: StatusSection<Json, Lifetime[]> = {
  read: ({ cluster }, pki, observed) =>
    Promise.resolve(followsLifetime({ cluster, observed }) ? clientLifetimes(cluster, pki) : []),
  evaluate(facts, lifetimesOfClients = []) {
    if (!followsLifetime(facts)) return { json: {}, warnings: missingSchedule(facts, null) }
    const { lastRun, schedule } = newestRecord(facts.cluster, facts.observed) ?? {}
    const lifetimes = [...memberLifetimes(facts), ...lifetimesOfClients]
    const shortestS = shortestRenewed(facts.cluster, lifetimes)
    const ageOf = (time: string): number => Math.max(0, Math.round((facts.now.getTime() - Date.parse(time)) / 1000))
    const maintenance: MaintenanceStatus = {
      lastRun: lastRun ? { ...lastRun, ageSeconds: ageOf(lastRun.time) } : null,
      schedule: schedule
        ? {
            ...schedule,
            stopped: ageOf(schedule.time) > overdueAfterS(schedule.everySeconds),
            tooSlow: isTooSlow(schedule.everySeconds, shortestS),
          }
        : null,
      lifetimes,
      advisedSeconds: intervalFor(shortestS),
    }
    return {
      json: { maintenance },
      warnings: [...(schedule ? [] : missingSchedule(facts, shortestS)), ...warningsOf(maintenance, shortestS)],
    }
  },
  needsAttention: () => false,
  lines: () => [],
  summary({ maintenance: { lastRun, schedule } = neverMaintained }) {
    if (lastRun === null) return undefined
    const every = schedule === null ? 'no schedule' : `every ${intervalText(schedule.everySeconds)}`
    const { ageSeconds, controller, result } = lastRun
    return cleanLine(`last maintain ${ageText(ageSeconds)} ago on ${controller}: ${results[result]} · ${every}`)
  },
  metrics: [
    {
      name: 'etcd_deploy_maintain_timestamp_seconds',
      help: 'When the schedule has last run etcd-deploy maintain.',
      samples: ({ maintenance: { schedule } = neverMaintained }) =>
        schedule === null ? [] : [[{}, unixSeconds(schedule.time)]],
    },
    {
      name: 'etcd_deploy_maintain_interval_seconds',
      help: 'The interval of that schedule.',
      samples: ({ maintenance: { schedule } = neverMaintained }) =>
        schedule === null ? [] : [[{}, schedule.everySeconds]],
    },
    {
      name: 'etcd_deploy_maintain_too_slow',
      help: '1 if that interval is too long for the lifetime of a certificate.',
      samples: ({ maintenance: { schedule } = neverMaintained }) =>
        schedule === null ? [] : [[{}, Number(schedule.tooSlow)]],
    },
    {
      name: 'etcd_deploy_maintain_failed',
      help: '1 if the last run of etcd-deploy maintain could not do its work.',
      samples: ({ maintenance: { lastRun } = neverMaintained }) =>
        lastRun === null ? [] : [[{}, Number(lastRun.result === 'failed')]],
    },
    {
      name: 'etcd_deploy_certificate_lifetime_seconds',
      help: 'The whole validity of the certificates for this use.',
      samples: ({ maintenance: { lifetimes } = neverMaintained }) =>
        lifetimes.map(({ use, seconds }) => [{ use }, seconds]),
    },
  ],
}

const neverMaintained: MaintenanceStatus = { lastRun: null, schedule: null, lifetimes: [], advisedSeconds: dayS }

const results: Record<LastRun['result'], string> = {
  done: 'done',
  attention: 'found problems',
  locked: 'gave way to another run',
  failed: 'failed',
}

/** Certificates that last less than four years count as short-lived. */
const shortLifetimeS = 4 * 365 * dayS

/**
 * Warns that no schedule runs `maintain`, if the cluster exists and its certificates are short-lived: by the inventory,
 * or because another tool has issued them so. `shortestS` is the shortest lifetime among those in use.
 */
function missingSchedule({ cluster, clusterId }: StatusFacts, shortestS: number | null): StatusWarning[] {
  const isShort = shortestS !== null && shortestS < shortLifetimeS
  const cause = whyScheduleIsNeeded(cluster) ?? (isShort ? 'the tool that has issued them' : undefined)
  if (cause === undefined || clusterId === undefined) return []
  return [
    {
      code: 'maintain-not-scheduled',
      severity: 'attention',
      host: undefined,
      message: `certificates are short-lived because of ${cause}, but no schedule renews them`,
      next: [`on a controller that is always on, run: ${suggest`maintain --install`}`],
    },
  ]
}

function warningsOf(
  { lastRun, schedule, advisedSeconds }: MaintenanceStatus,
  shortestS: number | null,
): StatusWarning[] {
  const warnings: Pick<StatusWarning, 'code' | 'message' | 'next'>[] = []
  if (schedule?.stopped === true)
    warnings.push({
      code: 'maintain-stopped',
      message: `maintain should run every ${intervalText(schedule.everySeconds)}, but its last scheduled run was at ${minuteOf(schedule.time)}`,
      next: [
        `check its timer or job on ${schedule.controller}, or run it from this machine: ${suggest`maintain --install`}`,
        `if it is no longer wanted: ${suggest`maintain --uninstall`}`,
      ],
    })
  if (schedule?.tooSlow === true)
    warnings.push({
      code: 'maintain-too-slow',
      message: `maintain runs every ${intervalText(schedule.everySeconds)}, which is too seldom for certificates that last ${ageText(shortestS ?? 0)}`,
      next: [
        `on ${schedule.controller}, install its timer again: ${suggest`maintain --install`}`,
        `or let your own schedule run it every ${intervalText(advisedSeconds)}: ${suggest`maintain --every ${intervalText(advisedSeconds)}`}`,
      ],
    })
  if (lastRun?.result === 'failed')
    warnings.push({
      code: 'maintain-failed',
      message: `the last run of maintain has failed, at ${minuteOf(lastRun.time)} on ${lastRun.controller}`,
      next: [`run it, and see the cause: ${suggest`maintain`}`],
    })
  return warnings.map((warning) => ({ ...warning, host: undefined, severity: 'attention' }))
}

function minuteOf(time: string): string {
  return `${time.slice(0, 16).replace('T', ' ')} UTC`
}
