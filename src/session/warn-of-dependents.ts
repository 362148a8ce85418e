import type { NodeName } from '#inventory/model.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import type { Session } from './session.ts'

/**
 * Before a command asks whether it may stop these members, names the other units that this affects. `removal` means
 * that the members will not start again.
 */
export function warnOfDependents(
  { cluster, emit }: Pick<Session, 'cluster' | 'emit'>,
  names: readonly NodeName[],
  observed: ObservedState,
  kind: 'stop' | 'removal' = 'stop',
): void {
  const unit = `${cluster.service.name}.service`
  const messages = (name: NodeName): string[] => {
    const { running = [], bound = [] } = reached(observed, name)?.dependents ?? {}
    const afterwards = kind === 'stop' ? 'start again after it' : 'stay stopped'
    const spared = kind === 'stop' ? [] : running.filter((each) => !bound.includes(each))
    return [
      ...(bound.length === 0
        ? []
        : [`these units stop with ${unit} (BindsTo=), and ${afterwards}: ${bound.join(', ')}`]),
      ...(spared.length === 0
        ? []
        : [`these units keep running, but may not start again without ${unit}: ${spared.join(', ')}`]),
    ]
  }
  const all = names.flatMap((host) => messages(host).map((message) => ({ host, message })))
  for (const [message, same] of Map.groupBy(all, (each) => each.message))
    emit({
      type: 'warning',
      code: 'dependent-units',
      host: same.map(({ host }) => host).join(', '),
      message,
      next: [`to make a unit independent of one member, give it only Wants= and After= for ${unit}`],
    })
}
