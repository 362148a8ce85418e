import { warningOf } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { checkDefrag, mostlyUnused } from '#features/space/api.ts'
import { problemLines, type ClusterStatus, type CurrentStatus } from '#features/status/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { certificateAtClient } from '#pki/certificate-at-client.ts'
import { isInLastThird, daysLeft } from '#pki/reissue.ts'
import type { PkiStore } from '#pki/store.ts'
import { quotaProblems } from '#preflight/quota.ts'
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
  store: PkiStore
  /** The work that a dry run leaves, which needs no person. */
  left?: Due
}

export function findingsOf(facts: Facts): MaintainFinding[] {
  const { cluster, observed } = facts
  const problems = [
    ...quotaProblems(cluster, observed),
    ...cluster.nodes.flatMap(({ name }) => checkDefrag(cluster, name, observed)),
  ]
  return [
    ...(cluster.pki.signer?.unusable === undefined ? [] : [cluster.pki.signer.unusable]),
    ...ofStatus(facts),
    ...notApplied(facts),
    ...problems.map(({ error }) => warningOf(error)),
    ...notDefragmented(facts),
    ...endingCa(facts),
    ...notDelivered(facts),
  ]
}

/** These warnings leave the exit code at 0, as in `status`: a team may have reasons to keep a release for months. */
export function lastingWarnings({ cluster, observed }: Facts): MaintainFinding[] {
  return releaseProblems(cluster.version, observed, cluster.auth).map(({ error }) => warningOf(error))
}

/**
 * Returns the findings that decide the exit code of `status`, and those in `alsoReported`. Other warnings, such as a
 * slow disk, may last for years, and would be reported every night.
 */
function ofStatus({ status, sections, left }: Facts): MaintainFinding[] {
  const lines = problemLines(withoutDueDeliveries(withoutUncheckedPasswords(status), left), noColors, sections)
  const { notSeen } = status.drift
  const warnings = status.warnings.filter(
    ({ code = '', isError, needsAttention }) =>
      alsoReported.has(code) || ((isError ?? needsAttention) === true && !endedByThisRun.has(code)),
  )
  return [
    ...fromLines(lines),
    ...(notSeen === null ? [] : [{ message: `drift could not be checked: ${notSeen}`, next: [] }]),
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

const alsoReported = new Set(['disk-full', 'backup-suspect', 'certificates-revoked'])
const endedByThisRun = new Set(['maintain-stopped', 'maintain-failed'])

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

/** Reports an expiring CA earlier than `status` does, because all clients must get the next CA before the expiry. */
function endingCa({ cluster, store, status }: Facts): MaintainFinding[] {
  const now = new Date(status.time)
  const isReported = store.next !== undefined || status.certificatesDue.some(({ use }) => use === 'CA')
  const ca = store.expiringCa()
  if (cluster.tls.mode === 'off' || isReported || daysLeft(ca, now) >= 120 || !isInLastThird(ca, now)) return []
  return [
    {
      code: 'ca-expiring',
      message: `the CA expires on ${dayOf(ca.notAfter)}, and all certificates with it`,
      next: [`replace it: ${suggest`rotate-certs --ca`}`],
    },
  ]
}

/** Reports expiring client certificates that `maintain` cannot deliver, earlier than `status` does. */
function notDelivered({ store, status }: Facts): MaintainFinding[] {
  return (status.clientCertificates ?? []).flatMap(({ client, due, next }) => {
    const certificate = certificateAtClient(store, client)?.certificate
    if (due || certificate === undefined || !isInLastThird(certificate, new Date(status.time))) return []
    return [
      {
        code: 'client-not-delivered',
        message: `the client certificate of ${client} expires on ${dayOf(certificate.notAfter)}, and maintain cannot deliver the next one`,
        next: [
          `write it, and copy it to the client: ${next}`,
          `or let maintain deliver it: set tls.clients.${client}.deliver`,
        ],
      },
    ]
  })
}

function dayOf(date: Date): string {
  return date.toISOString().slice(0, 10)
}
