import { hostname } from 'node:os'

import { shellFile } from '#base/shell-file.ts'
import { maintainTimerFiles } from '#deployed/maintain-timer.ts'
import { sharedStatePath } from '#deployed/shared-state-path.ts'
import type { HostsStep } from '#desired/state.ts'
import { changeEach, without } from '#steps/host-change.ts'

/** Removes the shared state and root's timer of `maintain` from a host that leaves while the cluster lives on. */
export const removeControllerFiles: HostsStep = {
  name: 'files of controllers',
  next: ({ cluster }, observed) => {
    const state = sharedStatePath(cluster)
    const { timer, service, secrets } = maintainTimerFiles(cluster)
    return [
      ...changeEach(observed, (hostState) =>
        // Keep the timer if this command runs on the leaving host itself: that machine stays a controller.
        hostState.files.has(timer) && !hostState.hostNames.includes(hostname())
          ? {
              what: 'remove the timer of maintain',
              why: 'the host leaves the cluster',
              script: { text: removeTimer, args: [timer, service, secrets] },
              timeoutMs: 120_000,
              after: (before) => ({ files: without(before, [timer]) }),
            }
          : undefined,
      ),
      ...changeEach(observed, (hostState) =>
        hostState.files.has(state)
          ? {
              what: 'remove the shared state',
              why: 'the host leaves the cluster',
              script: { text: removeState, args: [state] },
              timeoutMs: 30_000,
              after: (before) => ({ files: without(before, [state]) }),
            }
          : undefined,
      ),
    ]
  },
}

const removeTimer = shellFile(import.meta.url, './remove-maintain-timer.sh')

const removeState = shellFile(import.meta.url, '../../state/hosts/remove.sh')
