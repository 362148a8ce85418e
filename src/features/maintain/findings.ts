import { warningOf } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { checkDefrag, mostlyUnused } from '#features/space/api.ts'
import { exitCodeFor, problemLines, type ClusterStatus, type CurrentStatus } from '#features/status/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { releaseProblems } from '#preflight/releases/problems.ts'
import { describeSame } from '#session/applied.ts'
import { noColors } from '#ui/colors.ts'
import { deliveryName, type Due } from './due.ts'

/** Something that needs a person. */
export interface MaintainFinding {
  /** See docs/troubleshooting.md. Absent if the condition has no code of its own. */
  code?: string | undefined
  host?: string | undefined
  message: string
  next: string[]
}

export interface Facts extends CurrentStatus {
  /** The inventory that was applied last, and the local one. */
  cluster: Cluster
  local: Cluster
  /** The work that a dry run leaves, which needs no person. */
  left?: Due
  /** A person has started this run, so it does not count as a schedule. */
  isByHand?: boolean
}

/** Returns what gives `status` an exit code, and what only `maintain` can know. */
export function findingsOf(facts: Facts): MaintainFinding[] {
  const { unusable } = facts.cluster.pki.signer ?? {}
  return [...(unusable === undefined ? [] : [unusable]), ...ofStatus(facts), ...notApplied(facts)]
}

/** These warnings leave the exit code at 0, as in `status`: a team may have reasons to keep a release for months. */
export function lastingWarnings(facts: Facts): MaintainFinding[] {
  const { cluster, observed } = facts
  const problems = [
    ...releaseProblems(cluster.version, observed, cluster.auth),
    ...cluster.nodes.flatMap(({ name }) => checkDefrag(cluster, name, observed)),
  ]
  return [...problems.map(({ error }) => warningOf(error)), ...notDefragmented(facts)]
}

/** Leaves out the notes of `status`. One about a slow disk may last for years, and would be reported every night. */
function ofStatus({ status, sections, left, isByHand }: Facts): MaintainFinding[] {
  // A run is recorded only after it has read the status.
  const endedByThisRun = new Set([
    'maintain-stopped',
    'maintain-failed',
    ...(isByHand === true ? [] : ['maintain-not-scheduled']),
  ])
  const warnings = status.warnings.filter(({ code = '', severity }) => severity !== 'note' && !endedByThisRun.has(code))
  const remaining = { ...withoutDueDeliveries(withoutUncheckedPasswords(status), left), warnings }
  if (exitCodeFor(remaining, sections) === 0) return []
  return [
    ...fromLines(problemLines(remaining, noColors, sections)),
    ...warnings.map(({ code, host, message, next }) => ({ code, host: host ?? undefined, message, next })),
  ]
}

/**
 * A scheduled run does not need the passwords of etcd's users, and should not have them. It still reports if the users
 * could not be read at all.
 */
function withoutUncheckedPasswords(status: ClusterStatus): ClusterStatus {
  const { auth } = status
  return auth === undefined || auth.enabled === null ? status : { ...status, auth: { ...auth, notChecked: [] } }
}

/** A dry run has named these as due already. Files that a delivery refuses to replace still need a person. */
function withoutDueDeliveries(status: ClusterStatus, left: Due | undefined): ClusterStatus {
  const deliveries = status.deliveries?.filter(
    (each) => left?.deliver.includes(deliveryName(each)) !== true || each.differs?.endsWith('is not replaced') === true,
  )
  return { ...status, ...(deliveries && { deliveries }) }
}

/** `status` marks the first line of a problem, and indents the others. */
function fromLines(lines: readonly string[]): MaintainFinding[] {
  const findings: MaintainFinding[] = []
  for (const line of lines) {
    if (line.startsWith(' ')) findings.at(-1)?.next.push(line.trim())
    else findings.push({ message: line.replace(/^\S /u, ''), next: [] })
  }
  return findings
}

function notApplied({ cluster, local }: Facts): MaintainFinding[] {
  if (describeSame(cluster, local)) return []
  return [
    {
      code: 'inventory-not-applied',
      message: `${local.file} differs from the inventory that was applied last, which maintain has used`,
      next: [`see the changes: ${suggest`plan`}`, `then apply them: ${suggest`up`}`],
    },
  ]
}

function notDefragmented({ observed, left }: Facts): MaintainFinding[] {
  const names = mostlyUnused(observed).filter((name) => left?.defragment.includes(name) !== true)
  if (names.length === 0) return []
  return [
    {
      host: names.join(', '),
      message:
        'most of the database is free space; maintain defragments only a healthy cluster without an unfinished operation that can spare a member',
      next: [`to return it to the disk: ${suggest`space --reclaim`}`],
    },
  ]
}
