import { shellFile } from '#base/shell-file.ts'
import type { EtcdChange, HostsStep } from '#desired/state.ts'
import { arithmeticOf, quorumOf, votesWithout } from '#etcd/quorum.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { isLeader, successorsOf, turnOf, voters } from '#observe/members.ts'
import { linkedVoters } from '#observe/network/failed-links.ts'
import { reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { hostChange, stopped } from './host-change.ts'
import { memberState } from './scripts/startup-failure.ts'

/** Stops all followers at once and then the leader, so that no member becomes leader just before it is stopped. */
export const stopAll: HostsStep = {
  name: 'stop',
  barrier: true,
  reservedFor: 'stop',
  next: ({ cluster }, observed) => {
    const running = reachedHosts(observed).filter(([, on]) => runs(on))
    const followers = running.filter(([, on]) => !isLeader(on))
    return (followers.length > 0 ? followers : running).flatMap(([host]) =>
      stopChange(cluster, host, { why: 'the whole cluster is being stopped', transferee: '' }),
    )
  },
}

/** Stops some members of a running cluster, one at a time: unhealthy members first, the leader last. */
export const stopInTurn: HostsStep = {
  name: 'stop in turn',
  next: ({ cluster }, observed) =>
    reachedHosts(observed)
      .filter(([, on]) => runs(on))
      .toSorted(([, a], [, b]) => turnOf(a) - turnOf(b))
      .flatMap(([host, on]) => {
        const transferee = isLeader(on) ? (successorsOf(observed, host) ?? '') : ''
        const changes = stopChange(cluster, host, { why: 'requested by this command', transferee })
        return changes.map((change) => ({ ...change, takesDown: host }))
      }),
}

/** Returns true also for a member that keeps crashing and restarting. */
export function runs({ process, unit }: ReachedHost): boolean {
  return process !== undefined || ['active', 'activating', 'reloading'].includes(unit.active)
}

/** Returns the quorum arithmetic for a stop of all members. */
export function arithmeticOfAll(cluster: Cluster, observed: ObservedState): string {
  const all = voters(cluster, observed)
  const healthy = all.filter(({ health }) => health === 'healthy').length
  return `${all.length} voter${all.length === 1 ? '' : 's'}, quorum ${quorumOf(all.length)}, healthy ${healthy}: 0 would be left`
}

/** Returns the quorum arithmetic if stopping these members would lose the quorum. */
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
