import type { UnmanagedEtcd } from '#found/etcd.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { peerUrl } from '#inventory/network/urls.ts'
import { memberOfNode } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import type { ReadMember } from '../differences/running.ts'
import { obstaclesTo, type Obstacle } from '../obstacles/obstacles.ts'
import { asksForUser } from './root-certificate.ts'
import type { SurveyedMember } from './survey.ts'

type Etcds = ReadonlyMap<NodeName, UnmanagedEtcd>

/**
 * Pairs each member that another tool still runs (`etcds`) with its node in the inventory, so that the two can be
 * compared.
 */
export function pairsOf(cluster: Cluster, etcds: Etcds, observed: ObservedState): { node: Node; member: ReadMember }[] {
  return cluster.nodes.flatMap((node) => {
    const etcd = etcds.get(node.name)
    return etcd === undefined ? [] : [{ node, member: { ...surveyed(cluster, node, etcd, observed), etcd } }]
  })
}

/**
 * Returns what prevents etcd-deploy from taking over the members in `etcds`, once an inventory exists. The other nodes
 * count only for the checks of the whole cluster, such as that all run the same release.
 */
export function obstaclesOf(
  cluster: Cluster,
  etcds: Etcds,
  observed: ObservedState,
  isAuthOn = asksForUser(observed),
): Obstacle[] {
  const members = cluster.nodes.map((node) => surveyed(cluster, node, etcds.get(node.name), observed))
  // The checks take a survey, as `adopt ADDRESS` makes it without an inventory. Build one from the inventory, and leave
  // empty what is not known here: the cluster ID, the keys of the v2 API, and other clusters on the hosts.
  const survey = {
    clusterId: '',
    members,
    isAuthOn,
    hasPassword: cluster.auth?.root !== undefined,
    v2Keys: [],
    besides: [],
  }
  return obstaclesTo(survey, new Date(), ({ etcd }) => etcd !== undefined)
}

function surveyed(
  cluster: Cluster,
  node: Node,
  etcd: UnmanagedEtcd | undefined,
  observed: ObservedState,
): SurveyedMember {
  const { name } = node
  // If the member rejects etcdctl, there is no member list. Guess its entry, so that its obstacles are still reported.
  const clientUrls = etcd?.settings['advertise-client-urls']?.split(',') ?? []
  const presumed = { id: 'ID', name, peerUrls: [peerUrl(cluster, node)], clientUrls, isLearner: false }
  const entry = memberOfNode(cluster, name, observed) ?? presumed
  return { entry, address: node.ssh.host, etcd, status: reached(observed, name)?.etcd?.status, error: undefined }
}
