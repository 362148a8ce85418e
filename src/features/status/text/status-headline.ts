import { suggest } from '#base/suggest.ts'
import { partitionsText } from '#observe/partitions.ts'
import type { StatusSection } from '#session/status-section.ts'
import type { Colors } from '#ui/colors.ts'
import { cleanLine } from '#ui/text.ts'
import { countText } from '#ui/units.ts'
import type { ClusterStatus, Health } from '../model.ts'

/** Describes the cluster in one line: healthy members, problems, and how many more failures it survives. */
export function headline(status: ClusterStatus, colors: Colors, sections: readonly StatusSection[]): string {
  const { cluster, deployed, drift, quorum, members, exitCode, operation } = status
  const mark = exitCode === 0 ? colors.green('✔') : exitCode === 1 ? colors.red('✖') : colors.yellow('±')
  const name = colors.bold(cleanLine(cluster))
  // `sides` is set if the hosts have split into several clusters.
  if (status.sides !== undefined) return `${mark} ${name}: ${colors.red(partitionsText(status.sides))}`
  if (!deployed && members.every(({ health }) => health === 'stopped')) {
    if (operation === null)
      return `${mark} ${name}: not deployed yet${drift.refused.length > 0 ? '' : firstStepAdvice(status, sections)}`
    const state = operation.runBy === undefined ? 'unfinished' : 'in progress'
    return `${mark} ${name}: no member runs, as ${cleanLine(operation.name)} is ${state}`
  }
  // `survives` is the number of further failures that the cluster tolerates. It is negative without quorum.
  const { healthy, needed, voters, survives } = quorum
  const unseen = members.flatMap(({ name: member, health }) => (health === 'unreachable' ? member : []))
  // Members on unreachable hosts may still vote, unless a reachable member reports that it has lost quorum.
  const isReportedLost = members.some(({ health }) => health === 'unhealthy' || health === 'starting')
  if (survives < 0 && healthy + unseen.length >= needed && !isReportedLost)
    return `${mark} ${name}: ${colors.red(cleanLine(`quorum is unknown: ${unseen.join(', ')} cannot be reached, and ${needed} of ${voters} must run`))}`
  if (survives < 0) return `${mark} ${name}: ${colors.red(cleanLine(`quorum is lost: ${lossText(status)}`))}`
  const toleranceText =
    survives === 0 ? 'survives no further failure' : `survives ${countText(survives, 'more failure')}`
  return `${mark} ${name}: ${membersText(status, colors)}; ${survives === 0 && voters > 1 ? colors.yellow(toleranceText) : toleranceText}`
}

/** Without a quorum, members that run are not healthy, so the count of healthy ones would hide them. */
function lossText({ members, quorum: { healthy, needed, voters } }: ClusterStatus): string {
  const running = members.filter(({ role, health }) => role !== 'learner' && runningHealths.has(health))
  const rule = `${needed} of ${voters} must`
  if (running.length >= needed) return `${running.length} running, but ${healthy} healthy, and ${rule} be`
  const names = running.map(({ name }) => name).join(', ')
  const runs = running.length > 1 ? 'run' : 'runs'
  const isUnsure = members.some(({ health }) => health === 'unreachable')
  const verb = isUnsure ? `${running.length > 1 ? 'are' : 'is'} known to run` : runs
  return `${names === '' ? 'no member' : `only ${names}`} ${verb}, and ${rule}`
}

const runningHealths = new Set<Health>(['healthy', 'alarm', 'unhealthy', 'starting'])

function firstStepAdvice(status: ClusterStatus, sections: readonly StatusSection[]): string {
  const [advice = `run ${suggest`up`}`] = sections.flatMap((section) => section.insteadOfUp?.(status) ?? [])
  return `; ${advice}`
}

function membersText(status: ClusterStatus, colors: Colors): string {
  const { quorum, members, alarms } = status
  const { healthy, voters } = quorum
  const learners = members.filter(({ role }) => role === 'learner').length
  const held = members.filter(({ health }) => health === 'held').length
  const isAlarmed = (alarms?.length ?? 0) > 0 || members.some(({ health }) => health === 'alarm')
  const all = isAlarmed || nextStartProblems(status).length > 0 ? 'all in quorum' : 'all healthy'
  const counts = [
    countText(voters, learners > 0 ? 'voter' : 'member'),
    healthy === voters ? all : `${healthy} healthy`,
    ...(held === 0 ? [] : [`${held} held`]),
    ...(learners === 0 ? [] : [countText(learners, 'learner')]),
  ].join(', ')
  const { verdict = 'equal', message = '' } = status.integrity ?? {}
  const problems = [...otherProblems(status), ...(verdict === 'equal' ? [] : [message])]
  return problems.length === 0 ? counts : `${counts}, but ${colors.red(cleanLine(problems.join(', ')))}`
}

const loginCodes = new Set<unknown>(['root-password-wrong', 'root-password-missing', 'auth-without-certificate'])

/** Lists the problems that the count of healthy voters does not show. */
function otherProblems(status: ClusterStatus): string[] {
  const { quorum, members, alarms: all, brokenLinks, warnings } = status
  const ofMembers = members.flatMap(({ alarms: memberAlarms }) => memberAlarms ?? [])
  const alarms = [...new Set([...ofMembers, ...(all ?? [])].map(({ kind }) => kind))]
  const clusterProblems = alarms.length === 0 ? [] : [`alarm ${alarms.join(', ')}`]
  if (warnings.some(({ code }) => loginCodes.has(code))) clusterProblems.push('etcd-deploy cannot log in')
  clusterProblems.push(...nextStartProblems(status))
  // The headline already shows that a voter is unhealthy, which usually explains the remaining problems.
  if (quorum.healthy < quorum.voters) return clusterProblems
  const others = members.filter(({ health }) => health !== 'healthy' && health !== 'alarm')
  const unread = members.filter(({ health, inInventory, hostReached }) => {
    return health === 'healthy' && inInventory && !hostReached
  })
  return [
    ...clusterProblems,
    ...others.map(({ name, health }) => `${name} is ${health}`),
    ...(unread.length === 0
      ? []
      : [`${countText(unread.length, 'host')} not reached (${unread.map(({ name }) => name).join(', ')})`]),
    ...(brokenLinks.length === 0 ? [] : [`${countText(brokenLinks.length, 'peer link')} down`]),
  ]
}

/** Lists the members that serve now, but would not come back as they are after a stop. */
function nextStartProblems({ members, drift, warnings }: ClusterStatus): string[] {
  const deleted = members.flatMap(({ name, dataDeleted }) => (dataDeleted === true ? name : []))
  // One finding may list several hosts.
  const hostsWith = (wanted: string): string[] =>
    [...drift.refused, ...warnings].flatMap(({ code, host }) => (code === wanted ? (host?.split(', ') ?? []) : []))
  const replaced = new Set(hostsWith('data-replaced')).difference(new Set(deleted))
  const blocked = new Set(hostsWith('next-start-fails')).difference(new Set([...deleted, ...replaced]))
  const deletedText = deleted.length === members.length ? 'no member could' : `${deleted.join(', ')} could not`
  return [
    ...(deleted.length === 0 ? [] : [`${deletedText} start again (data deleted)`]),
    ...(replaced.size === 0 ? [] : [`${[...replaced].join(', ')} would start again with other data`]),
    ...(blocked.size === 0 ? [] : [`${[...blocked].join(', ')} may not start again`]),
  ]
}
