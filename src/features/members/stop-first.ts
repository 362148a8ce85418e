import { shellFile } from '#base/shell-file.ts'
import type { DesiredState, EtcdChange } from '#desired/state.ts'
import { quorumOf } from '#etcd/quorum.ts'
import { outsideClientUrls } from '#inventory/network/urls.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { isHealthy, memberList } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { hostChange } from '#steps/host-change.ts'

/**
 * A member that is stopped finishes its requests, whereas one that is removed drops them. So this returns a change that
 * stops the voter `id` just before its removal, if it serves and the others keep their quorum without it. If it is the
 * leader, `transferee` names the members that may take over.
 */
export function stopFirst(
  { cluster, leaves }: DesiredState,
  observed: ObservedState,
  { id, transferee }: { id: string; transferee: string },
): EtcdChange[] {
  const voters = memberList(observed)?.filter(({ isLearner }) => !isLearner) ?? []
  const nodes = [...cluster.nodes, ...(leaves?.node ? [leaves.node] : [])]
  const serving = voters.flatMap((voter) => {
    const node = nodes.find(({ name }) => reached(observed, name)?.etcd?.status?.memberId === voter.id)
    return node !== undefined && isHealthy(reached(observed, node.name)) ? [{ ...voter, node }] : []
  })
  const { node } = serving.find((voter) => voter.id === id) ?? {}
  // `found` is set for a member that another tool still runs.
  if (node === undefined || reached(observed, node.name)?.found !== undefined) return []
  // One client URL for each other serving voter, at which the script checks the quorum. Members that advertise only
  // loopback all have the same URL, and so do not count.
  const outsideUrls = outsideClientUrls(cluster, node)
  const others = serving.flatMap(
    (voter) => outsideClientUrls(cluster, voter.node).find((url) => !outsideUrls.includes(url)) ?? [],
  )
  const needed = quorumOf(voters.length)
  if (others.length < needed) return []
  return [
    hostChange(node.name, {
      what: 'let the member finish its requests',
      why: 'it is about to be removed',
      script: {
        text: stopAndLeave,
        args: [id, transferee, others.slice(0, needed).join(' '), ...memberAccess(cluster, node)],
      },
      timeoutMs: 180_000,
      // The script does nothing if its host cannot reach the others.
      after: () => ({}),
    }),
  ]
}

const stopAndLeave = shellFile(import.meta.url, './stop-and-leave.sh')
