import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { refusalOn, warningOn, type Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { starterText } from '#etcd/found-member.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { hasLostData } from '#observe/member-state.ts'
import { isHealthy, memberList } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { lostDataRepairText } from '#preflight/data/replacement.ts'
import { unreachableHostAdvice } from '#preflight/lost-host.ts'
import type { Session } from '#session/session.ts'
import { checkSameData } from '#session/stages/same-data.ts'
import { compareDirectories } from '../differences/directories.ts'
import { checkUnmanagedHosts } from '../obstacles/preflight.ts'
import { unkeptSettings } from '../obstacles/unkept.ts'
import { obstaclesOf, pairsOf } from '../survey/found-members.ts'

/**
 * Runs those checks of a conversion that need no login to etcd. A conversion restarts members that another tool has set
 * up (`unmanaged`) as units of etcd-deploy. If etcd's authentication is on, the other checks need a certificate for the
 * user root. These come first, so that a refused conversion does not read the CA's key to issue one.
 */
export async function checkWithoutLogin(
  session: Session,
  unmanaged: ReadonlyMap<NodeName, UnmanagedEtcd>,
  observed: ObservedState,
): Promise<void> {
  const { cluster } = session
  // `session.on` has the nodes that `--on` selects, and is undefined for all nodes.
  const selected = new Map([...unmanaged].filter(([name]) => session.on?.has(name) !== false))
  const obstacles = [
    // `false` treats authentication as off: the missing login is no obstacle, as the certificate will provide it.
    ...obstaclesOf(cluster, selected, observed, false),
    ...pairsOf(cluster, selected, observed).flatMap(({ node, member }) => unkeptSettings(cluster, node, member)),
    ...compareDirectories(cluster, selected, observed).obstacles,
  ]
  refuse(session, [
    ...checkName(session, observed),
    ...obstacles.flatMap(({ member, message, next }) => refusalOn(member, { message, next })),
  ])
  refuse(session, checkUnmanagedHosts(cluster, selected.keys(), observed))
}

/**
 * Refuses a `service.name` equal to the previous unit's name. Our unit would overwrite the unit that a rollback needs.
 * `found` is the member on a host that another tool still runs.
 */
export function checkName({ cluster }: Session, observed: ObservedState): Problem[] {
  return reachedHosts(observed).flatMap(([name, { found }]) =>
    found?.starter.kind === 'unit' && found.starter.name === `${cluster.service.name}.service`
      ? refusalOn(name, {
          message: `its etcd runs ${starterText(found.starter)}, and the inventory gives the same name to the unit of etcd-deploy`,
          next: `set another name in the inventory: service: { name: 'etcd-${cluster.name}' }`,
        })
      : [],
  )
}

/**
 * A conversion stops one member at a time, so all must be healthy. A resumed one accepts an unhealthy member, as the
 * interrupted run may have stopped it.
 */
export async function checkHealth(session: Session, observed: ObservedState, isResumed: boolean): Promise<Problem[]> {
  const { cluster } = session
  const unhealthy = cluster.nodes.filter(({ name }) => !isHealthy(reached(observed, name)))
  // No etcd runs, our unit does not exist, and no conversion has begun (it would have left the file `adopting`). Even a
  // resumed run must refuse such a member: it would not find it, and would finish without converting it.
  const isStoppedByPreviousTool = (name: NodeName): boolean => {
    const hostState = session.on?.has(name) === false ? undefined : reached(observed, name)
    return (
      hostState !== undefined &&
      hostState.process === undefined &&
      !hostState.unit.loaded &&
      !hostState.files.has(layoutOf(cluster).adopting)
    )
  }
  const extraMemberCount = (memberList(observed) ?? []).length - cluster.nodes.length
  return [
    ...checkAlarmsBeforeConversion(cluster, observed),
    ...unhealthy
      .filter(({ name }) => !isResumed || isStoppedByPreviousTool(name))
      .flatMap(({ name }) =>
        unhealthyMember(name, [
          ...(isStoppedByPreviousTool(name) ? ['if it is stopped, start it with its previous tool'] : []),
          `see why with: ${suggest`status`}`,
          ...(hasLostData(cluster, name, observed)
            ? [`if its data is lost: ${lostDataRepairText(cluster, name, observed)}`]
            : []),
          ...unreachableHostAdvice(cluster, name, observed),
        ]),
      ),
    ...(extraMemberCount > 0
      ? refusalOn(cluster.name, {
          message: `etcd has ${extraMemberCount} more member${extraMemberCount === 1 ? '' : 's'} than the inventory`,
          next: `compare them with: ${suggest`member list`}`,
        })
      : []),
    ...(isResumed ? [] : await checkSameData(session, observed)),
  ]
}

export function unhealthyMember(name: NodeName, next = [`see why with: ${suggest`status`}`]): Problem[] {
  return refusalOn(name, { message: 'the member is not healthy, and a conversion needs all members', next })
}

export function checkAlarmsBeforeConversion(cluster: Cluster, observed: ObservedState): Problem[] {
  // Only converted members can reclaim space, so a full quota must not prevent the conversion.
  const quotaAlarms = activeAlarms(observed).filter(({ kind }) => kind === 'NOSPACE')
  const otherAlarms = activeAlarms(observed).filter(({ kind }) => kind !== 'NOSPACE')
  return [
    ...(quotaAlarms.length === 0
      ? []
      : [
          warningOn(cluster.name, {
            message: 'the quota is used up, so etcd rejects writes (alarm NOSPACE)',
            next: `after the conversion: ${suggest`space --reclaim`}`,
          }),
        ]),
    ...(otherAlarms.length === 0
      ? []
      : refusalOn(cluster.name, {
          message: `etcd has an active alarm: ${[...new Set(otherAlarms.map(({ kind }) => kind))].join(', ')}`,
          next: `see the steps to clear it with: ${suggest`status`}`,
        })),
  ]
}
