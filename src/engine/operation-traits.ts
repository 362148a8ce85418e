import { featuresAs } from '#base/feature-list.ts'

/** What other commands must know about an unfinished operation, without its code. */
export interface OperationTraits {
  /** It restores data into a new cluster. Only its own command can leave out a dead host, with `--gone`. */
  formsNewCluster?: true
  /** The operation changes no members or addresses, so certificates may be renewed during a pause, even of months. */
  keepsMembers?: true
  /** Other operations may suspend it, as `pki/` records what the members need meanwhile. */
  isSuspendable?: true
  /** `member replace` may suspend it, as it changes no file of a member. */
  allowsReplacement?: true
  /** It stops members itself, and starts them when it resumes. */
  stopsMembers?: true
  /** A host may be at the old or the new address of `args.moves`. */
  movesHosts?: true
  /** It can be finished although hosts are lost. */
  skipsLostHosts?: true
  /** What `--abort` does, if it does more than to cancel an operation that has changed nothing. */
  abortDoes?: string
  /** The only other way out of an operation that has no `--abort`. */
  insteadOfAbort?: () => string
}

export interface DeclaresOperations<Kind> {
  /** The operations that the commands of a feature record, by the name in their records. */
  operations?: Readonly<Record<string, Kind>>
}

/** Returns no traits for an operation that this version does not know. */
export function traitsOf({ name }: { name: string }): OperationTraits {
  return declaredOperations().get(name) ?? {}
}

export function suspendableOperations(): string[] {
  return [...declaredOperations()].flatMap(([name, { isSuspendable }]) => (isSuspendable === true ? [name] : []))
}

/** `Kind` is the part of `OperationKind` that the caller needs. */
export function declaredOperations<Kind = OperationTraits>(): ReadonlyMap<string, Kind> {
  return new Map(featuresAs<DeclaresOperations<Kind>>().flatMap(({ operations = {} }) => Object.entries(operations)))
}
