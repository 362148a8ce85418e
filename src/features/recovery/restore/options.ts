import { words, type Suggestion } from '#base/suggest.ts'
import type { OperationOptions } from '#session/operation/run.ts'

/** The options that `recover` and `snapshot restore` share. */
export interface RestoreOptions extends OperationOptions {
  /** The members that the user declares dead with `--gone`, separated by commas. */
  gone?: string
  skipHashCheck?: true
  allowOldAuth?: true
  allowOldLocks?: true
  allowRunningPatroni?: true
}

/** The hosts that the user has confirmed with `--gone`. */
export function namedDeadHosts({ gone = '' }: { gone?: string }): string[] {
  return gone
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '')
}

/** The part of a command line that confirms these dead hosts. */
export function goneOption(names: readonly string[]): Suggestion {
  return names.length === 0 ? [] : words`--gone ${names.join(',')}`
}
