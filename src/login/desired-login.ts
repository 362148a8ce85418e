import type { DesiredState } from '#desired/state.ts'
import { withOtherPassword } from '#observe/login.ts'
import type { ObservedState } from '#observe/state.ts'
import { desiredPassword, type LoginSources } from './desired-password.ts'

export type DesiredLogin = (observed: ObservedState) => Promise<Pick<DesiredState, 'rootPassword' | 'throwawayRoot'>>

/** Adds root's password to the desired state of a cluster that needs it. Only a restore may replace an unknown one. */
export function desiredLogin(sources: LoginSources, { isRestore }: { isRestore: boolean }): DesiredLogin {
  const passwordOf = desiredPassword(sources)
  return async (observed) => {
    const rootPassword = await passwordOf(observed)
    if (!isRestore || withOtherPassword(sources.cluster, observed) === undefined) return { rootPassword }
    const { makeThrowawayRoot } = await import('#pki/throwaway-root.ts')
    return { rootPassword, throwawayRoot: await makeThrowawayRoot() }
  }
}
