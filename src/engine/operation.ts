import { storedSuggestion, suggest } from '#base/suggest.ts'

/**
 * The record of an operation with several stages, from before the first change until after the last. It holds no
 * progress: the current stage is always read from the hosts and from etcd.
 */
export interface OperationRecord {
  /** The name of the playbook: `rotate-certs --ca`. */
  name: string
  /** The arguments, and facts that the operation replaces, such as old addresses. */
  args: Readonly<Record<string, unknown>>
  /** The command that resumes the operation, as the first run has printed it. Print it with `finishCommand`. */
  finish: string
  since: string
  controller: string
  /** Stages whose instructions for the pause were printed. `--continue` passes no other pause. */
  told: readonly string[]
  /** Another unfinished operation, which is paused until this one has ended. */
  suspended?: OperationRecord
  /**
   * The local record has this key once the hosts have the record too. If no host has the record any more, another
   * controller has ended the operation.
   */
  onHosts?: true
  /**
   * The record was found only on hosts, and neither the command line nor a local file has confirmed it. The controller
   * never stores such a record, except inside another record.
   */
  claimed?: true
  /** The last stage in `told` of the record on a host. It counts only if most hosts have it and `pki/` confirms it. */
  claimedPause?: string
}

/** Adds this run's inventory to the recorded command. Returns an empty text if the record cannot be read. */
export function finishCommand({ finish }: Pick<OperationRecord, 'finish'>): string {
  return finish === '' ? '' : suggest`${storedSuggestion(finish)}`
}

/** The controller's copy of the operation record. */
export interface LocalRecord {
  read(): Promise<OperationRecord | undefined>
  write(operation: OperationRecord): Promise<void>
  remove(): Promise<void>
  /** Throws now if a later write would fail. `contents` names that write in the message. */
  refuseUnwritable(contents: string): void
}

/** The format of the files, in which the suspended operation has its name from the first release. */
type Stored = Omit<OperationRecord, 'suspended'> & { beneath?: Stored }

/** Trusts the text, so it is only for the controller's own file. `readClaim` parses the record of a host. */
export function parseOperation(text: string): OperationRecord | undefined {
  try {
    return operationOf(JSON.parse(text) as Partial<Stored>)
  } catch {
    return undefined
  }
}

function operationOf(value: Partial<Stored>): OperationRecord | undefined {
  if (typeof value.name !== 'string' || typeof value.finish !== 'string') return undefined
  const { name, finish, since = '', controller = '', args = {}, told = [], onHosts, claimed } = value
  const suspended = value.beneath && operationOf(value.beneath)
  return {
    name,
    finish,
    since,
    controller,
    args,
    told,
    ...(suspended && { suspended }),
    ...(onHosts && { onHosts }),
    ...(claimed && { claimed }),
  }
}

/** The text of the record on the hosts. The order of its fields is fixed, as texts are compared. */
export function operationText(operation: OperationRecord): string {
  return `${JSON.stringify(inOrder(operation), undefined, 2)}\n`
}

export function localOperationText(operation: OperationRecord): string {
  return `${JSON.stringify({ ...inOrder(operation), onHosts: operation.onHosts }, undefined, 2)}\n`
}

function inOrder({ name, args, finish, since, controller, told, suspended, claimed }: OperationRecord): Stored {
  return {
    name,
    args,
    finish,
    since,
    controller,
    told,
    ...(claimed && { claimed }),
    ...(suspended && { beneath: inOrder(suspended) }),
  }
}
