import type { EtcdStep } from '#desired/state.ts'
import { newerFiles, newerText } from '#observe/foreign/newer-files.ts'
import type { ObservedState } from '#observe/state.ts'
import { notConfirmed } from '../confirm.ts'
import type { Session } from '../session.ts'
import type { ClusterProvider } from './etcd-provider.ts'

type Stages = readonly { steps: readonly Pick<EtcdStep, 'inputs'>[] }[]
type Asking = Pick<Session, 'cluster' | 'ask' | 'answered' | 'emit' | 'on'>

/** Before the first change, asks whether this etcd-deploy may replace files that a newer one has written. */
export function askingBeforeOlderFiles(provider: ClusterProvider, stages: Stages, session: Asking): ClusterProvider {
  return {
    ...provider,
    async prepare(observed, preparation) {
      if (preparation.purpose !== 'plan') await confirmOlderFiles(stages, session, observed)
      return provider.prepare(observed, preparation)
    },
  }
}

/** Asks at most once in a session, and only about units and settings: certificates are the same for all versions. */
export async function confirmOlderFiles(
  stages: Stages,
  { cluster, ask, answered, emit, on: selectedNodes }: Asking,
  observed: ObservedState,
): Promise<void> {
  if (
    answered.allowsOlderFiles ||
    !stages.some(({ steps }) => steps.some(({ inputs }) => inputs?.settings !== undefined))
  )
    return
  const newer = newerFiles(cluster, observed).filter(({ host }) => selectedNodes?.has(host) ?? true)
  if (newer.length === 0) return
  const hosts = newer.map(({ host }) => host).join(', ')
  const message = newerText(newer.map(({ writer }) => writer))
  if (!(await ask.confirm(`${hosts}: ${message}. Replace them with older ones?`, '--yes'))) throw notConfirmed()
  answered.allowsOlderFiles = true
  emit({
    type: 'warning',
    code: 'newer-files',
    host: hosts,
    message,
    next: ['their files are replaced with older ones'],
  })
}
