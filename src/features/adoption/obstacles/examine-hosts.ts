import type { Problem } from '#engine/problem.ts'
import { asMember } from '#found/as-member.ts'
import type { Cluster } from '#inventory/model.ts'
import { observeHosts } from '#observe/hosts.ts'
import { isHealthy } from '#observe/members.ts'
import { reached } from '#observe/state.ts'
import { checkSameData } from '#session/stages/same-data.ts'
import { checkAlarmsBeforeConversion, unhealthyMember } from '../conversion/checks.ts'
import { checkAdoptedCas } from '../conversion/given-cas.ts'
import type { AdoptionComparison } from '../differences/differences.ts'
import { compareDirectories } from '../differences/directories.ts'
import { namesFor } from '../inventory/inventory-of.ts'
import { discoverCas } from '../survey/found-cas.ts'
import type { ContactedHost } from '../survey/reach-hosts.ts'
import type { ClusterSurvey, ClusterSurveyContext } from '../survey/survey.ts'
import type { Obstacle } from './obstacles.ts'
import { checkUnmanagedHosts } from './preflight.ts'

/**
 * Reads the hosts with the inventory that `adopt` has just built, and runs the checks of `adopt --convert` in advance.
 * So the user learns at once what would change, and what prevents the conversion.
 */
export async function examineHosts(
  written: Cluster,
  { members }: ClusterSurvey,
  hosts: ReadonlyMap<string, ContactedHost>,
  { emit, signal }: Pick<ClusterSurveyContext, 'emit' | 'signal'>,
): Promise<AdoptionComparison> {
  const names = namesFor(members)
  const readMembers = written.nodes.flatMap(({ name }) => {
    const { etcd, address = '', status, trouble, wantsUser } = members[names.indexOf(name)] ?? {}
    const connection = hosts.get(address)?.connection
    // A container is never converted, and its paths and addresses are not those of the host.
    if (etcd === undefined || connection === undefined || ['container', 'pod'].includes(etcd.starter.kind)) return []
    // Without credentials, the health of a member is unknown. `unmetNeeds` reports that.
    return [{ name, etcd, connection, failsReads: status !== undefined && trouble !== undefined && wantsUser !== true }]
  })
  const etcds = new Map(readMembers.map(({ name, etcd }) => [name, etcd]))
  // `found` tells the probes how to reach a member that another tool runs.
  const nodes = written.nodes.map((node) => {
    const etcd = etcds.get(node.name)
    return etcd === undefined ? node : { ...node, found: asMember(etcd, new Date()) }
  })
  const cluster = { ...written, nodes }
  const context = {
    cluster,
    connections: new Map(readMembers.map(({ name, connection }) => [name, connection])),
    emit,
    signal,
  }
  const observed = await observeHosts(context)
  const isMemberHealthy = (name: string): boolean => isHealthy(reached(observed, name))
  const problems = [
    ...checkUnmanagedHosts(cluster, etcds.keys(), observed),
    ...checkAdoptedCas(cluster, discoverCas(etcds)),
    ...checkAlarmsBeforeConversion(cluster, observed),
    ...readMembers.flatMap(({ name, failsReads }) =>
      failsReads && !isMemberHealthy(name) ? unhealthyMember(name) : [],
    ),
    ...(nodes.every(({ name }) => isMemberHealthy(name)) ? await checkSameData(context, observed) : []),
  ]
  // A host that could not be read is an obstacle too.
  const unchecked = [...observed.hosts].flatMap(([member, hostState]) =>
    hostState.kind === 'reached'
      ? []
      : [
          {
            member,
            message: `its host could not be checked: ${hostState.error.message}`,
            next: 'the conversion checks it again',
          },
        ],
  )
  const { differences, obstacles } = compareDirectories(cluster, etcds, observed)
  return {
    differences,
    obstacles: [...unchecked, ...problems.flatMap((each) => asObstacle(cluster, each)), ...obstacles],
  }
}

function asObstacle({ name }: Cluster, { error: { host, message, next }, warning }: Problem): Obstacle[] {
  // The next command is the conversion: a second `adopt ADDRESS` would refuse to overwrite the inventory.
  const steps = next.filter((line) => line !== 'then run the same command again')
  return warning ? [] : [{ member: host ?? name, message, next: steps.join('; ') }]
}
