import type { FoundEtcd } from '#found/etcd.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { peerUrl } from '#inventory/network/urls.ts'
import { memberOfNode } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import type { ReadMember } from '../differences/running.ts'
import { obstaclesTo, type Obstacle } from '../obstacles/obstacles.ts'
import { asksForUser } from './root-certificate.ts'
import type { SurveyedMember } from './survey.ts'

type Etcds = ReadonlyMap<NodeName, FoundEtcd>

/** The nodes of these running members, for a comparison. */
export function pairsOf(cluster: Cluster, etcds: Etcds, observed: ObservedState): { node: Node; member: ReadMember }[] {
  return cluster.nodes.flatMap((node) => {
    const etcd = etcds.get(node.name)
    return etcd === undefined ? [] : [{ node, member: { ...surveyed(cluster, node, etcd, observed), etcd } }]
  })
}

/** Returns the obstacles of these members and of the cluster, whose size, releases and hosts include all nodes. */
export function obstaclesOf(
  cluster: Cluster,
  etcds: Etcds,
  observed: ObservedState,
  isAuthOn = asksForUser(observed),
): Obstacle[] {
  const members = cluster.nodes.map((node) => surveyed(cluster, node, etcds.get(node.name), observed))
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

function surveyed(cluster: Cluster, node: Node, etcd: FoundEtcd | undefined, observed: ObservedState): SurveyedMember {
  const { name } = node
  // If the member rejects etcdctl, there is no member list. Guess its entry, so that its obstacles are still reported.
  const clientUrls = etcd?.settings['advertise-client-urls']?.split(',') ?? []
  const presumed = { id: 'ID', name, peerUrls: [peerUrl(cluster, node)], clientUrls, isLearner: false }
  const entry = memberOfNode(cluster, name, observed) ?? presumed
  return { entry, address: node.ssh.host, etcd, status: reached(observed, name)?.etcd?.status, error: undefined }
}
