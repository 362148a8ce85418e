import type { NodeName } from '#inventory/model.ts'

/**
 * - `one member`: a restart, or any other stop after which the member stays in the cluster.
 * - `removal`: `member remove` or `member replace` takes a healthy member out of the cluster.
 * - `whole cluster`: `stop` stops all members.
 */
export type StopKind = 'one member' | 'removal' | 'whole cluster'

/** A stop of a member that a command is about to make. */
export interface PlannedStop {
  kind: StopKind
  member: NodeName
  /** For the refusal: the host on which the change runs. */
  host: NodeName
  /** For the refusal: the change and its reason. */
  tried: string
  /** The files and directories that the change puts right before the member starts again. */
  repairs?: readonly string[]
}
