import { DeployError } from '#base/errors.ts'
import type { Emit } from '#engine/events.ts'

/**
 * Tries one member after the other until a save succeeds, so that a full or broken disk on one host does not block a
 * repair. Each failure but the last becomes a warning. `isSourceFault` returns false for an error that another member
 * would not avoid.
 */
export async function saveInTurn<Source, Saved>(
  { emit, signal }: { emit: Emit; signal: AbortSignal },
  [source, next, ...rest]: readonly [Source, ...Source[]],
  save: (source: Source) => Promise<Saved>,
  isSourceFault: (error: DeployError) => boolean = () => true,
): Promise<Saved> {
  try {
    return await save(source)
  } catch (error) {
    if (next === undefined || signal.aborted || !(error instanceof DeployError) || !isSourceFault(error)) throw error
    const { host, message, answered } = error
    const cause = answered === undefined ? message : `${message} (${answered.trim().split('\n').at(-1)})`
    emit({ type: 'warning', host, message: `${cause}; trying another member`, next: error.next })
    return saveInTurn({ emit, signal }, [next, ...rest], save, isSourceFault)
  }
}
