import type { ExitCode } from '#base/errors.ts'
import type { Emit } from '#engine/events.ts'
import type { LockLog } from '#host/host.ts'
import type { Cluster } from '#inventory/model.ts'

/** Collects the events, consents and exit code of one run, for the history of commands. */
export interface RunRecorder extends LockLog {
  emit: Emit
  /** The user has agreed to the question that this flag answers. */
  onConsent(flag: string): void
  /** The run has recorded `after` as the applied inventory, in place of `before`. */
  onApplied(before: Cluster, after: Cluster): Promise<void>
  /** Never throws. */
  end(code: ExitCode): Promise<void>
}
