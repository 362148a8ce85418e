import { basename } from 'node:path/posix'

import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { isLeaderless } from '#observe/members.ts'
import { apartText } from '#observe/sides.ts'
import { countText } from '#ui/units.ts'
import type { MemberReading } from './member-reading.ts'
import type { Health } from './model.ts'

export interface Judged {
  health: Health
  trouble: string | null
  next: readonly string[]
}

/** Decides whether a member is healthy, and why not. If its host is unreachable, also returns what to do. */
export function judge(member: MemberReading): Judged {
  const { hostError, ifLost } = member
  return { next: [...(hostError instanceof DeployError ? hostError.next : []), ...ifLost], ...verdict(member) }
}

function verdict(member: MemberReading): Verdict {
  if (member.host?.apart !== undefined)
    return { health: member.host.process === undefined ? 'stopped' : 'unhealthy', trouble: apartText, next: [] }
  const alarm = member.alarms?.[0]
  if (serves(member)) {
    if (alarm !== undefined) return { health: 'alarm', trouble: `alarm ${alarm}` }
    if (member.host !== undefined) return { health: 'healthy', trouble: null }
    const why = member.node === undefined ? 'it is not in the inventory' : hostTrouble(member)
    return { health: 'healthy', trouble: `${why}; its client port answers ${member.elsewhere?.through ?? ''}` }
  }
  if (member.listKnown && member.entry === undefined)
    return { health: 'absent', trouble: 'it is not a member of the cluster' }
  if (member.isNoMemberYet) {
    const also = member.host === undefined ? `; ${hostTrouble(member)}` : ''
    return { health: 'absent', trouble: `it is no member yet${also}` }
  }
  if (member.host === undefined) return { health: 'unreachable', trouble: hostTrouble(member) }
  const judged = judgeHost(member.host, member)
  const { diagnosis } = member
  // The journal of a member that was stopped on purpose names no cause.
  if (diagnosis !== undefined && member.host.unit.active !== 'inactive')
    return { ...judged, trouble: diagnosis.reason, next: [diagnosis.next] }
  return judged.health === 'unhealthy' && member.hasQuorum
    ? { ...judged, next: [suggest`restart --on ${member.name}`] }
    : judged
}

type Verdict = Omit<Judged, 'next'> & Partial<Pick<Judged, 'next'>>

/** Returns true if the member counts for the quorum. */
export function votes({ health }: Pick<Judged, 'health'>): boolean {
  return health === 'healthy' || health === 'alarm'
}

function serves({ host, elsewhere, status, clusterAlarmed, entry }: MemberReading): boolean {
  if (host?.etcd?.healthy === true || elsewhere?.healthy === true) return true
  // A learner rejects the read of `endpoint health`, and an alarm fails it on all members. Then a known leader is
  // sufficient.
  const isLearner = status?.isLearner === true || entry?.isLearner === true
  return (clusterAlarmed || isLearner) && status?.leader !== undefined
}

function judgeHost(
  host: NonNullable<MemberReading['host']>,
  { status, startLine, needsRenewal }: MemberReading,
): Verdict {
  const { unit, process, etcd, formerUnit, found } = host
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
    const mayBeFound = host.formed === undefined && host.dataEntries.includes('member')
    const next = ['if another tool has set it up, start it with that tool']
    return { health: 'stopped', trouble: 'etcd is not installed on this host', ...(mayBeFound && { next }) }
  }
  if (unit.active === 'activating' && unit.sub === 'auto-restart')
    return { health: 'stopped', trouble: `it keeps crashing after its start (${unit.result})${restarts}` }
  if (unit.active === 'activating' && unit.sub === 'start-pre')
    return { health: 'starting', trouble: 'its service still runs the commands before etcd (ExecStartPre)' }
  if (unit.active === 'activating') return { health: 'starting', trouble: 'it is waiting for its peers' }
  if (process === undefined && needsRenewal && startLine !== undefined)
    return {
      health: 'stopped',
      trouble: 'it does not run, and certificates have expired',
      next: [`renew them: ${startLine}`],
    }
  if (process === undefined) {
    const result = unit.result === '' || unit.result === 'success' ? '' : `: ${unit.result}`
    const next = unit.active === 'failed' || startLine === undefined ? '' : `; start it with: ${startLine}`
    return {
      health: 'stopped',
      trouble: `${unit.active === 'failed' ? 'it has failed' : 'it does not run'}${result}${restarts}${next}`,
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
  const verdict = lines.map((line) => /is unhealthy: (.*)$/.exec(line)?.[1]).find((text) => text !== undefined)
  return verdict ?? lines.at(-1)?.replace(/^Error: +/, '') ?? 'it does not answer'
}
