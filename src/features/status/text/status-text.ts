import { manual } from '#base/manual.ts'
import { suggest } from '#base/suggest.ts'
import { hashesText } from '#observe/integrity/hashes-text.ts'
import { linkAdvice } from '#preflight/link-advice.ts'
import { unverifiedRecordCaution, unverifiedRecordRemoval } from '#preflight/unfinished.ts'
import type { StatusSection } from '#session/status-section.ts'
import type { Colors } from '#ui/colors.ts'
import { withoutRepeats } from '#ui/findings.ts'
import { markedLine } from '#ui/marked-line.ts'
import { adviceLines, cleanLine } from '#ui/text.ts'
import { bytesText, countText, expiryText } from '#ui/units.ts'
import type { ClusterStatus, MemberStatus } from '../model.ts'
import { headline } from './status-headline.ts'
import { statusTable, type StatusDisplay } from './status-table.ts'
import { leaderLine, unreachableZoneLines, zonesLine } from './zones-text.ts'

/**
 * Formats the output of `status`: a headline, a table, then a line for each problem. `sections` add the lines of
 * features such as backups.
 */
export function statusText(status: ClusterStatus, shown: StatusDisplay, sections: readonly StatusSection[]): string {
  const { colors } = shown
  const summaries = sections.flatMap((section) => section.summary?.(status) ?? []).map((text) => colors.dim(text))
  const blocks = [
    [
      headline(status, colors, sections),
      zonesLine(status, colors),
      leaderLine(status, colors),
      factsLine(status, colors),
      ...summaries,
    ],
    [statusTable(status, shown)],
    [...troubleSection(status, colors), ...operationLines(status, colors)],
    integrityLines(status, colors),
    driftLines(status, colors),
    [...sections.flatMap((section) => section.lines(status, colors)), ...warningLines(status, colors)],
    notSeenLines(status, colors),
  ]
  return blocks
    .map((lines) => lines.filter((line) => line !== '').join('\n'))
    .filter((block) => block !== '')
    .join('\n\n')
}

/** The lines below the table that name problems, without the warnings. */
export function problemLines(status: ClusterStatus, colors: Colors, sections: readonly StatusSection[]): string[] {
  const ofSections = sections.flatMap((section) => section.lines(status, colors))
  return [
    ...troubleSection(status, colors),
    ...operationLines(status, colors),
    ...driftLines(status, colors),
    ...ofSections,
  ]
}

function factsLine({ members, raftTerm, revision, clusterId }: ClusterStatus, colors: Colors): string {
  const versions = [...new Set(members.flatMap(({ version }) => version ?? []))]
  const quotas = [...new Set(members.flatMap(({ db }) => db?.quotaBytes ?? []))]
  const known = [
    ...(versions.length === 0 ? [] : [`etcd ${versions.join(', ')}`]),
    ...(raftTerm === null ? [] : [`raft term ${raftTerm}`]),
    ...(revision === null ? [] : [`revision ${revision}`]),
    ...(quotas.length === 0 ? [] : [`quota ${quotas.map((quota) => bytesText(quota)).join(', ')}`]),
    ...(clusterId === null ? [] : [`cluster id ${clusterId}`]),
  ]
  return colors.dim(cleanLine(known.join(' · ')))
}

function troubleSection(status: ClusterStatus, colors: Colors): string[] {
  const { members, alarms, raftTerm, deployed, brokenLinks } = status
  if (!deployed && members.every(({ health }) => health === 'stopped')) return []
  const alarmLines = (host: string | null, active: MemberStatus['alarms']): string[] =>
    (active ?? []).flatMap(({ kind, message, next }) => [
      markedLine('✖', host, `alarm ${kind}: ${message}`, colors),
      ...numberedSteps(next),
    ])
  const lostZones = status.zones?.filter(({ unreachable }) => unreachable) ?? []
  const zoneLines = lostZones.flatMap((zone) => [
    ...unreachableZoneLines(zone, status, colors),
    ...numberedSteps(zone.next),
  ])
  const troubled = members.filter(
    ({ trouble: why, health, zone }) =>
      why !== null && health !== 'alarm' && !lostZones.some(({ name }) => name === zone),
  )
  const sameTrouble = [
    ...Map.groupBy(troubled, ({ health, trouble: why, next }) => JSON.stringify([health, why, next])).values(),
  ]
  const memberLines = members.flatMap((member) => {
    const { name, next, raft } = member
    // Members with the same trouble are listed at the first of them.
    const names = sameTrouble.find(([first]) => first === member)?.map((each) => each.name)
    const isBehind = raft !== null && raft.term !== raftTerm
    return [
      ...(names === undefined ? [] : [trouble(names.join(', '), member, colors), ...numberedSteps(next)]),
      ...alarmLines(name, member.alarms),
      ...(isBehind ? [markedLine('!', name, `raft term ${raft.term}, the others are at ${raftTerm}`, colors)] : []),
    ]
  })
  const ofNoMember = (alarms ?? []).filter(({ member }) => member === null)
  const linkLines = brokenLinks.map(({ from, to, otherWay }) => {
    const other =
      otherWay === true
        ? `; ${to} reaches ${from}: the link is one-way, which /health does not show`
        : otherWay === false
          ? `, and ${to} does not reach ${from}`
          : ''
    return markedLine('✖', from, `does not reach the peer port of ${to}${other}`, colors)
  })
  const troubleLines = [
    ...alarmLines(null, ofNoMember),
    ...zoneLines,
    ...memberLines,
    ...linkLines,
    ...linkRepairLines(status, colors),
  ]
  const lostHostAdvice = lostHostLines(status, colors)
  // `survives` counts the further failures that the quorum survives. Below 0 the cluster is down, so the way out comes
  // first.
  return status.quorum.survives < 0 ? [...lostHostAdvice, ...troubleLines] : [...troubleLines, ...lostHostAdvice]
}

function linkRepairLines({ quorum: { critical }, brokenLinks }: ClusterStatus, colors: Colors): string[] {
  const repair = `    ${linkAdvice()}`
  if (critical === undefined) return brokenLinks.length === 0 ? [] : [repair]
  const message = `the cluster does not survive the loss of ${critical.join(' or ')}, as the others do not reach each other`
  return [markedLine('✖', null, message, colors), repair]
}

/** Points to the guide for permanently lost hosts, because the advice for each host assumes that it will return. */
function lostHostLines({ quorum, members }: ClusterStatus, colors: Colors): string[] {
  const anyMemberIs = (wanted: MemberStatus['health']): boolean => members.some(({ health }) => health === wanted)
  const hasQuorum = quorum.survives >= 0
  // Without quorum, point to the guide only if a running member is unhealthy too. Otherwise the quorum may be intact:
  // hosts that we cannot reach may still vote.
  if (!anyMemberIs('unreachable') || !(hasQuorum || anyMemberIs('unhealthy'))) return []
  const guide = hasQuorum
    ? `"A member is down" in ${manual('docs/emergencies.md')}`
    : `"Quorum is lost" in ${manual('docs/emergencies.md')}`
  return [markedLine('!', null, `if the unreachable hosts do not come back, follow ${guide}`, colors)]
}

function integrityLines({ integrity }: ClusterStatus, colors: Colors): string[] {
  if (integrity === undefined) return []
  const { verdict, message, revision, next } = integrity
  if (verdict === 'equal') return [`${colors.green('✔')} ${message} at revision ${revision}`]
  const hashes = `hashes at revision ${revision}: ${hashesText(integrity)}`
  return [markedLine('✖', null, message, colors), `    ${colors.dim(cleanLine(hashes))}`, ...numberedSteps(next)]
}

function numberedSteps(next: readonly string[]): string[] {
  return next.flatMap((step, index) =>
    adviceLines([step]).map((line, row) => `    ${row === 0 ? `${index + 1}.` : '  '} ${line}`),
  )
}

function trouble(names: string, { health, trouble: why }: MemberStatus, colors: Colors): string {
  if (health === 'healthy' || health === 'held') return markedLine('!', names, why ?? '', colors)
  return markedLine('✖', names, `${health}: ${why ?? ''}`, colors)
}

function operationLines({ operation }: ClusterStatus, colors: Colors): string[] {
  if (operation === null) return []
  // `claimed`: only hosts have the record of this operation, so root on one of them may have invented it. `stands`
  // describes its current stage.
  const { name, finish, abort, since, controller, seenOn, stands, runBy, claimed } = operation
  const originParts = [
    since && `since ${since}`,
    controller && `by ${controller}`,
    `${claimed ? 'claimed by' : 'seen on'} ${seenOn.join(', ')}`,
  ]
  const kind = runBy === undefined ? 'unfinished operation' : 'operation in progress'
  const about = [
    markedLine('!', null, `${kind}: ${name} (${originParts.filter((part) => part !== '').join(', ')})`, colors),
    ...(stands === null ? [] : [`    ${cleanLine(stands)}`]),
  ]
  if (runBy !== undefined) return [...about, `    wait until this run has ended: ${cleanLine(runBy)}`]
  return [
    ...about,
    ...(claimed ? [`    ${unverifiedRecordCaution}`] : []),
    ...(finish === '' ? [] : [`    finish it: ${cleanLine(finish)}`]),
    ...(abort === null ? [] : [`    or cancel it, if that is still possible: ${cleanLine(abort)}`]),
    ...(claimed ? [`    ${unverifiedRecordRemoval}`] : []),
  ]
}

/** Lists the drift: the differences between the hosts and the inventory, which `up` would remove. */
function driftLines({ drift, deployed, operation, members }: ClusterStatus, colors: Colors): string[] {
  // An unfinished operation explains the differences, and `up` would refuse to run.
  const changes = operation === null ? drift.changes : []
  const hosts = countText(new Set(changes.map(({ host }) => host)).size, 'host')
  const more = deployed ? '' : ', because nothing is deployed yet'
  const heading = members.some(({ inInventory, hostReached }) => inInventory && !hostReached)
    ? `drift on ${hosts}${more}`
    : `drift: up would change ${hosts}${more} (${suggest`plan`} shows how)`
  // Show the same change of several hosts only once.
  const alike = Map.groupBy(changes, ({ what, why, restarts }) => JSON.stringify([what, why, restarts]))
  return [
    ...refusalLines(drift.refused, colors),
    ...(changes.length === 0 ? [] : [markedLine('±', null, heading, colors)]),
    ...(deployed ? [...alike.values()] : []).flatMap((same) => {
      const [first] = same
      if (first === undefined) return []
      const restart = first.restarts ? colors.yellow(' (a restart)') : ''
      const names = colors.bold(cleanLine(same.map(({ host }) => host).join(', ')))
      return [`    ${names}: ${cleanLine(first.what)}${restart}: ${colors.dim(cleanLine(first.why, 300))}`]
    }),
  ]
}

/** Shows the same refusal of several hosts only once. */
function refusalLines(refused: ClusterStatus['drift']['refused'], colors: Colors): string[] {
  const alike = Map.groupBy(refused, ({ message, next }) => JSON.stringify([message, next]))
  return [...alike.values()].flatMap((same) => {
    const [first] = same
    if (first === undefined) return []
    const hosts = [...new Set(same.flatMap(({ host }) => host ?? []))].join(', ')
    return [
      markedLine('±', hosts === '' ? null : hosts, `${first.message} (up refuses)`, colors),
      ...adviceLines(first.next).map((line) => `    ${line}`),
    ]
  })
}

function warningLines({ warnings }: ClusterStatus, colors: Colors): string[] {
  const distinct = withoutRepeats(warnings, ({ code, severity }) => [code, severity])
  const inOrder = distinct.toSorted((one, other) => Number(one.severity === 'note') - Number(other.severity === 'note'))
  return inOrder.flatMap(({ host, message, next, severity }) => [
    markedLine(severityMarks[severity], host, message, colors),
    ...adviceLines(next).map((line) => `    ${line}`),
  ])
}

const severityMarks = { error: '✖', attention: '!', note: '·' } as const

/** Lists the values that could not be read, with one line for each reason. */
function notSeenLines({ members, drift }: ClusterStatus, colors: Colors): string[] {
  const running = members.filter(({ health }) => health === 'healthy' || health === 'alarm' || health === 'unhealthy')
  const unread = running.filter(({ inInventory, hostReached }) => inInventory && !hostReached)
  const reasons = [
    ...running.flatMap(({ name, links, linksNotSeen }) =>
      links === null && linksNotSeen !== null ? [{ what: 'peer links', why: linksNotSeen, name }] : [],
    ),
    ...running.flatMap(({ name, certificates }) =>
      certificates.flatMap(({ use, seen, notServed, daysLeft, notAfter }) =>
        seen === 'served'
          ? []
          : [
              {
                what: `served ${use} certificate`,
                why: `${notServed ?? ''}${daysLeft === null ? '' : `; the one on disk ${expiryText(daysLeft, notAfter ?? '')}`}`,
                name,
              },
            ],
      ),
    ),
    ...(drift.notSeen === null
      ? unread.map(({ name }) => ({ what: 'drift', why: 'the host could not be read', name }))
      : [{ what: 'drift', why: drift.notSeen, name: undefined }]),
  ]
  const alike = Map.groupBy(reasons, ({ what, why }) => `could not check the ${what}: ${why}`)
  return [...alike].map(([text, same]) => {
    const names = same.flatMap(({ name }) => name ?? [])
    return colors.dim(`${names.length === 0 ? '' : `${cleanLine(names.join(', '))}: `}${cleanLine(text)}`)
  })
}
