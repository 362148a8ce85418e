import { suggest } from '#base/suggest.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import type { FailedLink } from '#observe/network/failed-links.ts'
import { isConnectedTo } from '#observe/network/peer-connections.ts'
import { apartText } from '#observe/partitions.ts'
import type { MemberReading } from './member-reading.ts'
import type { BrokenLink, MemberStatus } from './model.ts'
import type { StatusReading } from './reading.ts'

/**
 * Returns a member's links: its connections to the peer ports of the others. If one is down, the peer may still be able
 * to connect to the member. Then both are healthy in etcd. `blocked` has the links on which a test connection has
 * failed.
 */
export function links(
  { cluster, rejected = [] }: Pick<StatusReading, 'cluster' | 'rejected'>,
  member: MemberReading,
  all: readonly MemberReading[],
  blocked: readonly Link[],
): Pick<MemberStatus, 'links' | 'linksNotSeen'> {
  const { metrics, status } = member
  // `apart`: the member belongs to a separate cluster, as after a repair with etcd's own tools.
  if (member.host?.apart !== undefined) return { links: null, linksNotSeen: apartText }
  if (metrics === undefined) return { links: null, linksNotSeen: member.metricsNotSeen }
  // The metric is missing in old versions, but also if all connections fail. Only the version distinguishes the two
  // cases.
  if (metrics.activePeers.size === 0 && (status === undefined || !atLeast(status.version, '3.4')))
    return {
      links: null,
      linksNotSeen: status ? `etcd ${status.version} has no metric for them` : 'it does not answer',
    }
  const others = all.filter(({ entry }) => entry !== undefined && entry.id !== member.entry?.id)
  // After a short break, etcd's metric counts a peer as inactive until etcd connects to it again, although the other
  // connections work. So an open TCP connection counts too, unless peers reject this member: a rejection may take 10 s,
  // during which the connection looks like a working one.
  const isRejected = rejected.some((each) => each.member === member.name)
  const up = ({ entry, name }: MemberReading): boolean =>
    !blocked.some(({ from, to }) => from === member.name && to === name) &&
    ((metrics.activePeers.get(entry?.id ?? '') ?? 0) > 0 ||
      (!isRejected && isConnectedTo(cluster, member.host, entry?.peerUrls ?? [])))
  // A member of another cluster accepts connections, but rejects every message.
  return {
    links: others.map((other) => ({ to: other.name, up: other.host?.apart === undefined && up(other) })),
    linksNotSeen: null,
  }
}

/** Whether only the name of the peer is wrong. The open connections of such a link still work. */
export function isNameProblem({ cause }: FailedLink): boolean {
  return cause === 'unresolved' || cause === 'wrong name'
}

type Link = Pick<BrokenLink, 'from' | 'to'>

/**
 * The broken links between running members. If a member's metrics could not be read, its failed connection tests count.
 */
export function brokenLinks(
  members: readonly Pick<MemberStatus, 'name' | 'links' | 'health'>[],
  blocked: readonly Link[],
): BrokenLink[] {
  const running = new Map(
    members.filter(({ health }) => runningHealths.has(health)).map((member) => [member.name, member]),
  )
  return [...running.values()].flatMap(({ name, links: reportedLinks }) =>
    (reportedLinks ?? blocked.filter(({ from }) => from === name).map(({ to }) => ({ to, up: false }))).flatMap(
      ({ to, up }) => {
        const other = running.get(to)
        if (up || other === undefined) return []
        return [{ from: name, to, otherWay: other.links?.find((link) => link.to === name)?.up ?? null }]
      },
    ),
  )
}

/**
 * Drops the advice to restart a member whose link to a peer is down in both directions. It recovers by itself once the
 * link works, and a restart does not help.
 */
export function withoutFutileRestart(member: MemberStatus, broken: readonly BrokenLink[]): MemberStatus {
  const isCut = broken.some(({ from, otherWay }) => from === member.name && otherWay === false)
  const restart = suggest`restart --on ${member.name}`
  return isCut ? { ...member, next: member.next.filter((line) => line !== restart) } : member
}

const runningHealths: ReadonlySet<MemberStatus['health']> = new Set(['healthy', 'alarm', 'unhealthy'])
