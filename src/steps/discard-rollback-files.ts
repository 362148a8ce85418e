import { shellFile } from '#base/shell-file.ts'
import { layoutOf, rollbackDirs } from '#deployed/layout.ts'
import { differencesBetween, runsReplacedBinary } from '#desired/compare-process.ts'
import type { EtcdStep } from '#desired/state.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import { isHealthy } from '#observe/members.ts'
import type { ReachedHost } from '#observe/state.ts'
import { changeEach, without } from './host-change.ts'

/**
 * If the controller is killed during a restart, the host keeps the replaced files for a rollback. Once the member is
 * healthy with the current files, the next restart must not roll back to those old ones.
 */
export const discardRollbackFiles: EtcdStep = {
  name: 'previous files',
  next: ({ cluster }, observed) =>
    changeEach(observed, (hostState) => {
      const { env, previousDir } = layoutOf(cluster)
      const dirs = rollbackDirs({ previousDir })
      if (!dirs.some((dir) => hostState.files.has(dir)) || !isHealthyWithCurrentFiles(hostState, env)) return undefined
      return {
        what: 'remove the rollback files of an interrupted restart',
        why: 'the member is healthy with its new files',
        script: { text: discard, args: [previousDir] },
        timeoutMs: 30_000,
        after: (current) => ({ files: without(current, dirs) }),
      }
    }),
}

const discard = shellFile(import.meta.url, './discard-rollback-files.sh')

function isHealthyWithCurrentFiles(hostState: ReachedHost, env: string): boolean {
  const written = hostState.files.get(env)?.text
  return (
    isHealthy(hostState) &&
    hostState.process !== undefined &&
    !runsReplacedBinary(hostState.process) &&
    written !== undefined &&
    differencesBetween(hostState.process.environment, envValues(written)).length === 0
  )
}
