import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { timeForSize } from '#base/time-for-size.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { DesiredState, EtcdChange } from '#desired/state.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { databaseFile, neededBytes, wouldRaiseAlarm } from '#observe/data/stored-database.ts'
import { hasQuorum, memberArguments, voters } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { hostChange, without } from './host-change.ts'
import { memberState } from './scripts/startup-failure.ts'

/**
 * A stopped member repeats all writes that it has missed when it starts. That can take its database over the quota, and
 * the alarm NOSPACE then stops the writes of the whole cluster. In that case, this returns the changes that shrink the
 * database instead of a start, or an empty list until the others have quorum. It returns undefined if the member may
 * start, or if the quorum needs it.
 */
export function insteadOfStart(
  { cluster, on: selectedNodes }: DesiredState,
  node: Node,
  observed: ObservedState,
): EtcdChange[] | undefined {
  if (!wouldRaiseAlarm(cluster, node.name, observed)) return undefined
  if (hasQuorum(cluster, observed))
    return [catchUp(cluster, node, observed, 'with its present file it would raise the alarm NOSPACE')]
  // There is no quorum yet. If the other members that this run starts can form one, wait for that.
  const willRun = (name: NodeName): boolean =>
    reached(observed, name) !== undefined &&
    selectedNodes?.has(name) !== false &&
    !wouldRaiseAlarm(cluster, name, observed)
  const all = voters(cluster, observed)
  return all.filter(({ name }) => willRun(name)).length >= quorumOf(all.length) ? [] : undefined
}

export const catchUpName = 'let the stopped member catch up, and defragment it'

/**
 * Returns the change that lets a stopped member apply the writes that it has missed, and then defragments its database.
 */
export function catchUp(cluster: Cluster, node: Node, observed: ObservedState, why: string): EtcdChange {
  const { name: host, timeouts } = node
  const hostCluster = clusterOn(cluster, node)
  const { paths, service } = hostCluster
  const { etcdutl, etcdctl } = layoutOf(cluster)
  // During an upgrade, the host may have another release than the inventory.
  const tool = reached(observed, host)?.files.has(etcdutl) === true ? etcdutl : etcdctl
  // Free space for a second copy of the data, and for two more WAL files.
  const neededKiB = Math.ceil((neededBytes(observed) ?? 0) / 1024) + 128 * 1024
  return hostChange(host, {
    what: catchUpName,
    why,
    script: {
      text: script,
      args: [tool, paths.data, service.user, service.group, String(neededKiB), ...memberArguments(cluster, node)],
    },
    timeoutMs: 2 * hourMs + 2 * timeouts.startMs + 3 * timeForSize(neededBytes(observed) ?? 0),
    stateOf: memberState,
    explain: ({ stderr }) => ({
      host,
      message: 'the file of the member could not be made smaller, so the member stays stopped',
      tried: catchUpName,
      answered: stderr,
      next: [
        `fix the cause above, then: ${suggest`start --on ${host}`}`,
        `or give it a copy of the data of the others: ${suggest`member replace ${host}`}`,
      ],
    }),
    after: (current) => ({ storedBytes: 0, files: without(current, [databaseFile(hostCluster)]) }),
  })
}

const hourMs = 3_600_000
const script = shellFile(import.meta.url, './scripts/catch-up-and-defrag.sh')
