import type { Model } from './model.ts'
import type { Turn } from './turn.ts'

/** Something that an administrator does. It begins and ends with a cluster that serves. */
export interface Move {
  name: string
  /** The declared commands that it always runs, each with about the number of events at which a fault can hit. */
  commands: Readonly<Record<string, number>>
  when?: (model: Model) => boolean
  /** Writes may fail meanwhile. */
  isOutage?: true
  play(turn: Turn): Promise<unknown>
}

/** An edit of the inventory would keep a paused operation from resuming. */
export function isNotPaused({ isPaused }: Model): boolean {
  return !isPaused
}
