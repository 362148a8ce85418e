import { exitCode, DeployError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { observeMembers } from '#found/observe-members.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { clientUrls, peerUrl } from '#inventory/network/urls.ts'
import type { MemberMatch } from '#observe/match-members.ts'
import { isHealthy, matchedMembers, mayBeMember, memberHost, voterName } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { checkNewerData } from '#preflight/data/newer.ts'
import { refuseWithoutLogin } from '#preflight/etcd-auth.ts'
import type { CommonOptions } from '#session/options.ts'
import { withSession } from '#session/session.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { jsonText } from '#ui/json.ts'
import { table } from '#ui/table.ts'

/** Prints etcd's members beside the nodes of the inventory. Returns exit code 4 if they differ. */
export function listMembers(options: CommonOptions): Promise<ExitCode> {
  return withSession({ command: 'member list', stdout: 'answer' }, options, async (session) => {
    const { cluster, observed } = await observeMembers(session)
    // If no member gave the list, a missing login may be the cause. Older releases give it without one.
    if (!reachedHosts(observed).some(([, hostState]) => hostState.etcd?.members !== undefined))
      refuseWithoutLogin(cluster, observed)
    const rows = memberRows(cluster, observed)
    const output: MembersJson = { v: 1, type: 'members', members: rows }
    if (options.json === true) session.answer(`${jsonText(output)}\n`)
    else session.answer(`${await tableOf(rows)}\n`)
    return rows.some(({ difference }) => difference !== '') ? exitCode.differs : exitCode.done
  })
}

async function tableOf(rows: readonly MemberRow[]): Promise<string> {
  const colors = await loadColorsFor('stdout')
  const titles = ['MEMBER', 'ID', 'ROLE', 'HEALTHY', 'PEER URL', 'CLIENT URLS', 'DIFFERENCE']
  const columns = titles.map((title) => ({ title }))
  const cells = rows.map((row) => [
    row.name,
    row.id,
    row.role,
    row.healthy
      ? 'yes'
      : row.healthUnknown
        ? { text: 'unknown', style: colors.yellow }
        : { text: 'no', style: colors.red },
    row.peerUrls.join(' '),
    row.clientUrls.join(' '),
    { text: row.difference, style: colors.yellow },
  ])
  const width = process.stdout.isTTY ? { maxWidth: process.stdout.columns } : {}
  return table(columns, cells, { colors, ...width })
}

interface MemberRow {
  name: string
  id: string
  role: 'voter' | 'learner' | ''
  healthy: boolean
  /** Present if `healthy` is only false because the member's host could not be read. */
  healthUnknown?: true
  peerUrls: string[]
  clientUrls: string[]
  /** Empty if etcd and the inventory agree. */
  difference: string
}

/** The output of `member list --json`. */
export interface MembersJson {
  v: 1
  type: 'members'
  members: MemberRow[]
}

/**
 * Returns a row for each of etcd's members and for each node that is no member, in the order of the inventory. Members
 * that the inventory lacks come last.
 */
function memberRows(cluster: Cluster, observed: ObservedState): MemberRow[] {
  const matches = matchedMembers(cluster, observed)
  if (matches === undefined)
    throw new DeployError({
      message: 'no member answers with the member list',
      tried: 'ask every member',
      next: `to see what is wrong with them: ${suggest`status`}`,
    })
  const memberListRows = matches.map((match): MemberRow => {
    const { member } = match
    const node = match.kind === 'matched' ? match.node : undefined
    const hostState = memberHost(cluster, voterName(cluster, observed, member), observed)
    return {
      name: member.name || node?.name || '',
      id: member.id,
      role: member.isLearner ? 'learner' : 'voter',
      healthy: isHealthy(hostState),
      // A member without a name has never started, so it is known to be unhealthy.
      ...(hostState === undefined && member.name !== '' && { healthUnknown: true }),
      peerUrls: member.peerUrls,
      clientUrls: member.clientUrls,
      difference: differenceOf(cluster, match, voterName(cluster, observed, member)),
    }
  })
  const onlyInInventory = cluster.nodes.filter((node) => !mayBeMember(cluster, node, observed))
  const rows = [...memberListRows, ...onlyInInventory.map((node) => absentRow(cluster, node, observed))]
  const inventoryPosition = ({ name }: MemberRow): number => {
    const index = cluster.nodes.findIndex((node) => node.name === name)
    return index === -1 ? cluster.nodes.length : index
  }
  return rows.toSorted((one, other) => inventoryPosition(one) - inventoryPosition(other))
}

/**
 * Describes how a member of etcd's list differs from the inventory, or returns '' if it does not. `memberLabel`
 * identifies it in a command: its name, or its ID if the name is ambiguous.
 */
function differenceOf(cluster: Cluster, match: MemberMatch, memberLabel: string): string {
  const { name, peerUrls } = match.member
  if (match.kind === 'unknown' && name !== '' && memberLabel !== name)
    return `another member named ${name}: if it is dead, ${suggest`member remove ${memberLabel}`}`
  if (match.kind === 'unknown')
    return `not in the inventory: add it to nodes, or ${suggest`member remove ${memberLabel}`}`
  if (match.kind === 'conflicting')
    return `the inventory confuses it with another member: check ${match.nodes.map((node) => node.name).join(', ')} there`
  const { node } = match
  if (name === '') return 'added, but never started'
  // A member that another tool still runs (`found`) may have another name, until `adopt` converts it.
  if (name !== node.name && node.found === undefined) return `the inventory calls it ${node.name}`
  const desired = peerUrl(cluster, node)
  return peerUrls.some((url) => url === desired) ? '' : `the inventory has ${desired}`
}

function absentRow(cluster: Cluster, node: Node, observed: ObservedState): MemberRow {
  const difference =
    checkNewerData(cluster, node, observed).length === 0
      ? `in the inventory only: delete it there, or ${suggest`member add ${node.name}`}`
      : `in the inventory only; its data may be newer than the cluster's: see ${suggest`plan`}`
  return {
    name: node.name,
    id: '',
    role: '',
    healthy: false,
    peerUrls: [peerUrl(cluster, node)],
    clientUrls: clientUrls(cluster, node),
    difference,
  }
}
