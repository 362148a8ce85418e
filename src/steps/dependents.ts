import { shellFile } from '#base/shell-file.ts'
import type { EtcdChange, HostsStep } from '#desired/state.ts'
import { isHealthy, memberArguments } from '#observe/members.ts'
import { reached, type ReachedHost } from '#observe/state.ts'
import { hostChange } from './host-change.ts'
import { memberFailure, memberState } from './scripts/startup-failure.ts'

/**
 * Starts the units that a stop of ours has taken down with a member that serves again. The script that starts a member
 * does that itself, so this is left only after an interruption, or a start by hand.
 */
export const startDependents: HostsStep = {
  name: 'dependent units',
  next: ({ cluster }, observed) =>
    cluster.nodes.flatMap((node): EtcdChange[] => {
      const hostState = reached(observed, node.name)
      const { dependents } = hostState ?? {}
      if (dependents === undefined || dependents.stopped.length === 0 || !isHealthy(hostState)) return []
      const what = `start ${dependents.stopped.join(', ')}`
      return [
        hostChange(node.name, {
          what,
          why: 'it was stopped together with the member',
          script: { text: startDependentsOnly, args: memberArguments(cluster, node) },
          timeoutMs: dependents.stopped.length * node.timeouts.startMs + 60_000,
          stateOf: memberState,
          explain: memberFailure(cluster, node, what, true),
          after: () => ({ dependents: { ...dependents, stopped: [] } }),
        }),
      ]
    }),
}

/** Adds to the reason for a stop or restart what becomes of the units that depend on the member. */
export function reasonWithDependents(why: string, job: 'stop' | 'restart', hostState: ReachedHost | undefined): string {
  const { running = [], bound = [] } = hostState?.dependents ?? {}
  const stopped = job === 'stop' ? bound : []
  const spared = running.filter((name) => !stopped.includes(name))
  return [
    why,
    ...(stopped.length === 0 ? [] : [`dependent units that stop and start with it: ${stopped.join(', ')}`]),
    ...(spared.length === 0 ? [] : [`dependent units that keep running: ${spared.join(', ')}`]),
  ].join('; ')
}

const startDependentsOnly = shellFile(import.meta.url, './scripts/start-dependents-only.sh')
