import { warningOf } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { checkDefrag, defragStopsUnits, mostlyUnused } from '#features/space/api.ts'
import { exitCodeFor, problemLines, type ClusterStatus, type CurrentStatus } from '#features/status/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { releaseProblems } from '#preflight/releases/problems.ts'
import { describeSame } from '#session/applied.ts'
import { noColors } from '#ui/colors.ts'
import { deliveryName, type Due } from './due.ts'

/** A problem that the scheduled command `maintain` cannot fix itself, so that it needs a person. */
export interface MaintainFinding {
  /** See docs/troubleshooting.md. Absent if the condition has no code of its own. */
  code?: string | undefined
  host?: string | undefined
  message: string
  next: string[]
}

export interface MaintenanceFacts extends CurrentStatus {
  /** The inventory that was applied to the cluster last, with which `maintain` works. */
  cluster: Cluster
  /** The inventory file on this machine. */
  local: Cluster
  /** The due work that a dry run skips. A real run would do it, so it is no finding. */
  left?: Due
  /** A person has started this run, so it does not show that `maintain` is scheduled. */
  isByHand?: boolean
}

/**
 * Returns the problems for which `status` exits with a code other than 0, and those that only `maintain` can detect.
 */
export function findingsOf(facts: MaintenanceFacts): MaintainFinding[] {
  // Set if this controller cannot sign certificates, because only another one's inventory names the signing program.
  const { unusable } = facts.cluster.pki.signer ?? {}
  return [...(unusable === undefined ? [] : [unusable]), ...statusFindings(facts), ...notApplied(facts)]
}

/**
 * Warnings about known bugs of the etcd release and about defragmentation. Unlike findings, they leave the exit code at
 * 0, as in `status`: a team may have reasons to keep a release for months.
 */
export function lastingWarnings(facts: MaintenanceFacts): MaintainFinding[] {
  const { cluster, observed } = facts
  const problems = [
    ...releaseProblems(cluster.version, observed, cluster.auth),
    ...cluster.nodes.flatMap(({ name }) => checkDefrag(cluster, name, observed)),
  ]
  return [...problems.map(({ error }) => warningOf(error)), ...notDefragmented(facts)]
}

/**
 * The problems and warnings of `status`, without its notes: one about a slow disk may last for years, and would be
 * reported every night.
 */
function statusFindings({ status, sections, left: skippedWork, isByHand }: MaintenanceFacts): MaintainFinding[] {
  // This run resolves these warnings. They still appear because the run is recorded only after it has read the status.
  const resolvedByThisRun = new Set([
    'maintain-stopped',
    'maintain-failed',
    ...(isByHand === true ? [] : ['maintain-not-scheduled']),
  ])
  const warnings = status.warnings.filter(
    ({ code = '', severity }) => severity !== 'note' && !resolvedByThisRun.has(code),
  )
  // A hold needs a person only if the quorum needs its member.
  const members = status.members.filter(({ health }) => health !== 'held' || status.quorum.survives < 0)
  // Report nothing if `status` would succeed without the parts that do not concern this run.
  const remaining = { ...withoutDueDeliveries(withoutUncheckedPasswords(status), skippedWork), warnings, members }
  if (exitCodeFor(remaining, sections) === 0) return []
  return [
    ...fromLines(problemLines(remaining, noColors, sections)),
    ...warnings.map(({ code, host, message, next }) => ({ code, host: host ?? undefined, message, next })),
  ]
}

/**
 * Hides that the passwords of etcd's users were not checked, as a scheduled run should not have them. If the users
 * could not be read at all (`enabled` is null), that is still reported.
 */
function withoutUncheckedPasswords(status: ClusterStatus): ClusterStatus {
  const { auth } = status
  return auth === undefined || auth.enabled === null ? status : { ...status, auth: { ...auth, notChecked: [] } }
}

/**
 * A delivery copies the certificate of a client to its machine. Hides those that a dry run has already listed as due,
 * except where a file there would not be replaced, which needs a person.
 */
function withoutDueDeliveries(status: ClusterStatus, skippedWork: Due | undefined): ClusterStatus {
  const deliveries = status.deliveries?.filter(
    (each) =>
      skippedWork?.deliver.includes(deliveryName(each)) !== true || each.differs?.endsWith('is not replaced') === true,
  )
  return { ...status, ...(deliveries && { deliveries }) }
}

/** Parses the text of `status`, in which a problem begins with a symbol, and its advice is indented below it. */
function fromLines(lines: readonly string[]): MaintainFinding[] {
  const findings: MaintainFinding[] = []
  for (const line of lines) {
    if (line.startsWith(' ')) findings.at(-1)?.next.push(line.trim())
    else findings.push({ message: line.replace(/^\S /u, ''), next: [] })
  }
  return findings
}

function notApplied({ cluster, local }: MaintenanceFacts): MaintainFinding[] {
  if (describeSame(cluster, local)) return []
  return [
    {
      code: 'inventory-not-applied',
      message: `${local.file} differs from the inventory that was applied last, which maintain has used`,
      next: [`see the changes: ${suggest`plan`}`, `then apply them: ${suggest`up`}`],
    },
  ]
}

function notDefragmented({ observed, left: skippedWork }: MaintenanceFacts): MaintainFinding[] {
  const names = mostlyUnused(observed).filter((name) => skippedWork?.defragment.includes(name) !== true)
  if (names.length === 0) return []
  const reason = names.every((name) => defragStopsUnits(observed).includes(name))
    ? 'maintain does not defragment a member whose stop takes other units down (BindsTo=)'
    : 'maintain defragments only a healthy cluster without an unfinished operation that can spare a member'
  return [
    {
      host: names.join(', '),
      message: `most of the database is free space; ${reason}`,
      next: [`to return it to the disk: ${suggest`space --reclaim`}`],
    },
  ]
}
