import { shellFile } from '#base/shell-file.ts'
import type { EtcdChange, HostsStep } from '#desired/state.ts'
import { arithmeticOf, quorumOf, votesWithout } from '#etcd/quorum.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { isLeader, successorsOf, stopOrderOf, voters } from '#observe/members.ts'
import { linkedVoters } from '#observe/network/failed-links.ts'
import { reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { reasonWithDependents } from './dependents.ts'
import { hostChange, stopped } from './host-change.ts'
import { memberState } from './scripts/startup-failure.ts'

/** Stops all followers at once and then the leader, so that no member becomes leader just before it is stopped. */
export const stopAll: HostsStep = {
  name: 'stop',
  // Begin only after all earlier changes have succeeded on all hosts.
  barrier: true,
  // A user's playbook must not use this step. Only the command `stop` may, which asks for confirmation first.
  reservedFor: 'stop',
  next: ({ cluster }, observed) => {
    const running = reachedHosts(observed).filter(([, hostState]) => runs(hostState))
    const followers = running.filter(([, hostState]) => !isLeader(hostState))
    return (followers.length > 0 ? followers : running).flatMap(([host, hostState]) =>
      stopChange(cluster, host, {
        why: reasonWithDependents('the whole cluster is being stopped', 'stop', hostState),
        transferee: '',
      }),
    )
  },
}

/** Stops some members of a running cluster, one at a time: unhealthy members first, the leader last. */
export const stopInTurn: HostsStep = {
  name: 'stop in turn',
  next: ({ cluster }, observed) =>
    reachedHosts(observed)
      .filter(([, hostState]) => runs(hostState))
      .toSorted(([, a], [, b]) => stopOrderOf(a) - stopOrderOf(b))
      .flatMap(([host, hostState]) => {
        // The members that may take over the leadership, or '' if there is nothing to transfer.
        const transferee = isLeader(hostState) ? (successorsOf(cluster, observed, host) ?? '') : ''
        const changes = stopChange(cluster, host, {
          why: reasonWithDependents('requested by this command', 'stop', hostState),
          transferee,
        })
        // `takesDown` makes the engine apply these changes one at a time, each after a quorum check.
        return changes.map((change) => ({ ...change, takesDown: host }))
      }),
}

/** Whether there is something to stop: a process, or a unit that keeps crashing and restarting. */
export function runs({ process, unit }: ReachedHost): boolean {
  return process !== undefined || ['active', 'activating', 'reloading'].includes(unit.active)
}

/** Returns the text that shows the user the votes before a stop of all members. */
export function arithmeticOfAll(cluster: Cluster, observed: ObservedState): string {
  const all = voters(cluster, observed)
  const healthy = all.filter(({ health }) => health === 'healthy').length
  return `${healthy} of ${all.length} voter${all.length === 1 ? '' : 's'} ${healthy === 1 ? 'is' : 'are'} healthy`
}

/** Returns such a text if stopping these members would lose the quorum, and otherwise undefined. */
export function arithmeticWithout(
  cluster: Cluster,
  observed: ObservedState,
  stopping: ReadonlySet<NodeName>,
): string | undefined {
  const all = linkedVoters(cluster, observed)
  // Stopping only unhealthy members loses no vote, even if the cluster already lacks quorum.
  const losesVote = all.some(({ name, health }) => stopping.has(name) && health === 'healthy')
  if (!losesVote || votesWithout([...stopping], all) >= quorumOf(all.length)) return undefined
  return arithmeticOf([...stopping], all)
}

function stopChange(
  cluster: Cluster,
  host: NodeName,
  { why, transferee }: { why: string; transferee: string },
): EtcdChange[] {
  return cluster.nodes
    .filter(({ name }) => name === host)
    .map((node) =>
      hostChange(host, {
        what: 'stop the member',
        why,
        script: { text: stopMember, args: [transferee, ...memberAccess(cluster, node)] },
        // After 90 s, systemd kills a process that has not stopped.
        timeoutMs: 150_000,
        stateOf: memberState,
        after: stopped,
      }),
    )
}

const stopMember = shellFile(import.meta.url, './stop-member.sh')
