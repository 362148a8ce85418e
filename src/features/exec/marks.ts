import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { EtcdChange } from '#desired/state.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Probe } from '#engine/playbook.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { hiddenHold } from '#observe/holds.ts'
import { stopOrderOf } from '#observe/members.ts'
import { answerOf, playbookProbe } from '#observe/probe/answers.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { hostChange } from '#steps/host-change.ts'
import { rollingArgs } from './recorded-job.ts'
import type { RollingJob } from './rolling-job.ts'

/**
 * The progress of `exec --rolling` on one host. Each host keeps a file, its mark, with the run's ID and its phase,
 * because nothing else shows whether the command has run there.
 */
const phases = ['must-run', 'must-reboot', 'shutting-down', 'must-start', 'done'] as const
/** `waits`: the host has no mark of this run, so its turn has not begun. */
export type Phase = (typeof phases)[number] | 'waits'

/**
 * The script that prints a host's phase in the run that `record` describes. It prints `shutting-down` during a
 * shutdown, and `must-start` instead of `must-reboot` once the boot ID has changed.
 */
export function markProbe(cluster: Cluster, record: OperationRecord): Probe {
  return playbookProbe({
    name: 'mark',
    script: { text: readMark, args: [pathOf(cluster), rollingArgs(record).id ?? ''] },
  })
}

export function phaseIn(stdout: string | undefined): Phase {
  return phases.find((phase) => phase === stdout?.trim()) ?? 'waits'
}

export function phaseOf(observed: ObservedState, name: NodeName): Phase {
  const hostState = reached(observed, name)
  const answer = hostState && answerOf(hostState, 'mark')
  if (answer === undefined || answer.code === 0) return phaseIn(answer?.stdout)
  throw new DeployError({
    host: name,
    message: 'could not read whether the command has run on this host',
    tried: 'read the file "rolling" in the directory of the service under /var/lib/etcd-deploy',
    next: 'repair that file, or delete it to run the command on this host again',
  })
}

/** Whether the host's turn has begun and is not finished. */
export function isInItsTurn(observed: ObservedState, name: NodeName): boolean {
  return phaseOf(observed, name).startsWith('must-')
}

/** The hosts that are neither done nor held, in this order: one that an earlier run has begun, the followers, the leader. */
export function remainingHosts({ on: selectedNodes }: Pick<RollingJob, 'on'>, observed: ObservedState): NodeName[] {
  const ranks = new Map(
    reachedHosts(observed).map(([name, host]) => [name, isInItsTurn(observed, name) ? -1 : stopOrderOf(host)]),
  )
  return [...observed.hosts.keys()]
    .filter((name) => selectedNodes?.includes(name) !== false && phaseOf(observed, name) !== 'done')
    .filter((name) => hiddenHold(observed, name) === undefined)
    .toSorted((a, b) => (ranks.get(a) ?? 0) - (ranks.get(b) ?? 0))
}

/** Writes the phase on a host. With `may-reboot`, the host chooses between `must-reboot` and `must-start`. */
export function setMark(
  cluster: Cluster,
  record: OperationRecord,
  host: NodeName,
  phase: keyof typeof reasons,
): EtcdChange {
  const script = { text: writeMark, args: [pathOf(cluster), rollingArgs(record).id ?? '', phase] }
  return hostChange(host, {
    what: 'record the progress',
    why: reasons[phase],
    script,
    timeoutMs: 600_000,
    after: () => ({}),
  })
}

const reasons = {
  'must-run': 'its turn begins',
  'must-reboot': 'it reboots next',
  'may-reboot': 'it reboots next if an update needs it',
  'must-start': 'the command has ended',
  done: 'this host is done',
}

export function removeMark(cluster: Cluster, host: NodeName): EtcdChange {
  const script = { text: 'rm -f -- "$1" "$1.new"', args: [pathOf(cluster)] }
  return hostChange(host, {
    what: 'forget the progress',
    why: 'the run has ended',
    script,
    timeoutMs: 10_000,
    after: () => ({}),
  })
}

function pathOf(cluster: Cluster): string {
  return `${layoutOf(cluster).stateDir}/rolling`
}

const readMark = shellFile(import.meta.url, './read-mark.sh')
const writeMark = shellFile(import.meta.url, './write-mark.sh')
