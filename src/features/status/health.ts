import { basename } from 'node:path/posix'

import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { isLeaderless } from '#observe/members.ts'
import { apartText } from '#observe/partitions.ts'
import { countText } from '#ui/units.ts'
import type { MemberReading } from './member-reading.ts'
import type { Health } from './model.ts'

/** The health of one member, with the reason (`trouble`) and the advice (`next`) that `status` prints. */
export interface HealthVerdict {
  health: Health
  trouble: string | null
  next: readonly string[]
}

/** Decides whether a member is healthy, and why not. If its host is unreachable, also returns what to do. */
export function judgeHealth(member: MemberReading): HealthVerdict {
  // `ifLost` has the commands for the case that the host or its data is lost for good.
  const { hostError, ifLost } = member
  return { next: [...(hostError instanceof DeployError ? hostError.next : []), ...ifLost], ...verdict(member) }
}

function verdict(member: MemberReading): Verdict {
  // `apart`: the member belongs to a separate cluster, as after a repair with etcd's own tools.
  if (member.host?.apart !== undefined)
    return { health: member.host.process === undefined ? 'stopped' : 'unhealthy', trouble: apartText, next: [] }
  const alarm = member.alarms?.[0]
  if (serves(member)) {
    if (alarm !== undefined) return { health: 'alarm', trouble: `alarm ${alarm}` }
    if (member.host !== undefined) return { health: 'healthy', trouble: null }
    // Its host could not be read, but the member has answered a request from another host (`elsewhere.through`).
    const why = member.node === undefined ? 'it is not in the inventory' : hostTrouble(member)
    return { health: 'healthy', trouble: `${why}; its client port answers ${member.elsewhere?.through ?? ''}` }
  }
  // `entry` is the member's entry in etcd's member list, and `listKnown` says whether that list could be read.
  if (member.listKnown && member.entry === undefined)
    return { health: 'absent', trouble: 'it is not a member of the cluster' }
  if (member.isNoMemberYet) {
    const hostNote = member.host === undefined ? `; ${hostTrouble(member)}` : ''
    return { health: 'absent', trouble: `it is no member yet${hostNote}` }
  }
  if (member.host === undefined) return { health: 'unreachable', trouble: hostTrouble(member) }
  const judged = judgeHost(member.host, member)
  const { diagnosis, shortage } = member
  // What the kernel shows now is more certain than the journal, in which such a member blames its peers or its ports.
  if (shortage !== undefined) return { health: judged.health, trouble: shortage.message, next: shortage.next }
  // `diagnosis` is the cause of a failure according to the journal. Ignore it if the member was stopped on purpose.
  if (diagnosis !== undefined && member.host.unit.active !== 'inactive')
    return { ...judged, trouble: diagnosis.reason, next: [diagnosis.next] }
  return judged.health === 'unhealthy' && member.hasQuorum
    ? { ...judged, next: [suggest`restart --on ${member.name}`] }
    : judged
}

type Verdict = Omit<HealthVerdict, 'next'> & Partial<Pick<HealthVerdict, 'next'>>

/** A member with an alarm still votes, so it counts for the quorum. */
export function countsForQuorum({ health }: Pick<HealthVerdict, 'health'>): boolean {
  return health === 'healthy' || health === 'alarm'
}

function serves({ host, elsewhere, status, clusterAlarmed, entry }: MemberReading): boolean {
  if (host?.etcd?.healthy === true || elsewhere?.healthy === true) return true
  // `endpoint health` always fails on a learner, and on all members during an alarm. In these cases a member counts as
  // serving if it knows a leader.
  const isLearner = status?.isLearner === true || entry?.isLearner === true
  return (clusterAlarmed || isLearner) && status?.leader !== undefined
}

/** Explains from its systemd unit and its process why a member on a reachable host does not serve. */
function judgeHost(
  host: NonNullable<MemberReading['host']>,
  { status, startLine: startCommand, needsRenewal }: MemberReading,
): Verdict {
  const { unit, process, etcd, formerUnit, found } = host
  // `found`: another tool has set up this member, so the state of our unit says nothing about it.
  if (found !== undefined) return { health: 'unhealthy', trouble: mainLine(etcd?.trouble ?? '') }
  const restarts = unit.restarts > 0 ? `, restarted ${countText(unit.restarts, 'time')}` : ''
  // After an edit of `service.name`, the member may still run under its old service name.
  if (!unit.loaded && formerUnit !== undefined)
    return {
      health: 'unreachable',
      trouble: `not checked, because its service is still called ${basename(formerUnit)} on this host`,
    }
  if (unit.isMasked === true)
    return {
      health: 'stopped',
      trouble: `its unit is masked, so that it cannot start; ${suggest`up`} removes the mask`,
    }
  if (!unit.loaded) {
    // The host has etcd's data, but not the marker that etcd-deploy writes after a bootstrap.
    const mayBeOfOtherTool = host.formed === undefined && host.dataEntries.includes('member')
    const next = ['if another tool has set it up, start it with that tool']
    return { health: 'stopped', trouble: 'etcd is not installed on this host', ...(mayBeOfOtherTool && { next }) }
  }
  if (unit.active === 'activating' && unit.sub === 'auto-restart')
    return { health: 'stopped', trouble: `it keeps crashing after its start (${unit.result})${restarts}` }
  if (unit.active === 'activating' && unit.sub === 'start-pre')
    return { health: 'starting', trouble: 'its service still runs the commands before etcd (ExecStartPre)' }
  if (unit.active === 'activating') return { health: 'starting', trouble: 'it is waiting for its peers' }
  if (process === undefined && needsRenewal && startCommand !== undefined)
    return {
      health: 'stopped',
      trouble: 'it does not run, and certificates have expired',
      next: [`renew them: ${startCommand}`],
    }
  if (process === undefined) {
    const result = unit.result === '' || unit.result === 'success' ? '' : `: ${unit.result}`
    const startHint = unit.active === 'failed' || startCommand === undefined ? '' : `; start it with: ${startCommand}`
    return {
      health: 'stopped',
      trouble: `${unit.active === 'failed' ? 'it has failed' : 'it does not run'}${result}${restarts}${startHint}`,
    }
  }
  if (status === undefined ? isLeaderless(host) : status.leader === undefined)
    return { health: 'unhealthy', trouble: 'it has no leader, because it has lost its peers' }
  return { health: 'unhealthy', trouble: etcd === undefined ? 'it does not answer' : mainLine(etcd.trouble) }
}

function hostTrouble({ node, hostError }: MemberReading): string {
  if (node === undefined) return 'it is not in the inventory, and its client port does not answer'
  return hostError instanceof DeployError
    ? hostError.message
    : `the host could not be checked: ${hostError?.message ?? ''}`
}

/** Extracts the relevant line from the output of etcdctl. */
function mainLine(trouble: string): string {
  const lines = trouble.split('\n').filter((line) => line.trim() !== '')
  const reason = lines.map((line) => /is unhealthy: (.*)$/.exec(line)?.[1]).find((text) => text !== undefined)
  return reason ?? lines.at(-1)?.replace(/^Error: +/, '') ?? 'it does not answer'
}
