import { storedSuggestion, suggest } from '#base/suggest.ts'
import { NewerFormat } from '#migrations/newer-format.ts'
import { migrateRecord, recordVersion } from '#migrations/operation-record.ts'

/**
 * The record of an operation: a command with several stages that can be resumed, such as `member replace`. It exists on
 * the controller (the machine that runs etcd-deploy) and on the hosts, from before the first change until after the
 * last. It holds no progress: the current stage is always read from the hosts and from etcd.
 */
export interface OperationRecord {
  /** The name of the playbook: `rotate-certs --ca`. */
  name: string
  /** The arguments, and facts that the operation replaces, such as old addresses. */
  args: Readonly<Record<string, unknown>>
  /** The command that resumes the operation, as the first run has printed it. Print it with `finishCommand`. */
  finish: string
  /** When the operation began. This time also identifies the record. */
  since: string
  controller: string
  /**
   * After some stages, an operation pauses and tells the user what to do. These are the stages whose instructions were
   * printed. `--continue` ends only these pauses, so that the user misses no instructions.
   */
  told: readonly string[]
  /** Another unfinished operation, which is paused until this one has ended. */
  suspended?: OperationRecord
  /**
   * Set in the controller's copy once the hosts have the record too. If later no host has it, another controller has
   * ended the operation.
   */
  onHosts?: true
  /**
   * Marks an unverified record: it was found only on hosts, and neither the command line nor a local file has confirmed
   * it. A host could have forged it, so the controller stores it only as the `suspended` part of another record.
   */
  claimed?: true
  /**
   * Only in a record from a host: the stage after which it says that the operation is paused. That is trusted only if
   * most hosts report it, and the controller's certificate store (`pki/`) confirms it.
   */
  claimedPause?: string
  /** Marks a host's record that cannot be read, because a newer etcd-deploy has written it. */
  isNewer?: true
}

/**
 * Returns the command that resumes the operation, with this run's inventory. Returns an empty text for a record that
 * cannot be read, whose `finish` is empty.
 */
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

/** The format of the files, apart from their `version`. They have `suspended` under the key `beneath`. */
type StoredRecord = Omit<OperationRecord, 'suspended'> & { beneath?: StoredRecord }

/**
 * Returns undefined for a damaged record, and refuses one of a newer version with a message that names `source`. Trusts
 * the text, so it is only for the controller's own file. `parseHostRecord` parses the record of a host.
 */
export function parseOperation(text: string, source = 'the operation record'): OperationRecord | undefined {
  try {
    return fromStored(migrateRecord(JSON.parse(text), source) as Partial<StoredRecord>)
  } catch (error) {
    if (error instanceof NewerFormat) throw error
    return undefined
  }
}

/** Whether a host's text is this record. An earlier release may have written the text, so it is migrated first. */
export function isTextOf(operation: OperationRecord, text: string): boolean {
  try {
    const stored = migrateRecord(JSON.parse(text), 'the operation record')
    return JSON.stringify(stored) === JSON.stringify(toStored(operation))
  } catch {
    return false
  }
}

function fromStored(value: Partial<StoredRecord>): OperationRecord | undefined {
  if (typeof value.name !== 'string' || typeof value.finish !== 'string') return undefined
  const { name, finish, since = '', controller = '', args = {}, told = [], onHosts, claimed } = value
  const suspended = value.beneath && fromStored(value.beneath)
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
  return `${JSON.stringify({ version: recordVersion, ...toStored(operation) }, undefined, 2)}\n`
}

/** The text of the controller's copy, which also has `onHosts`. */
export function localOperationText(operation: OperationRecord): string {
  const stored = { version: recordVersion, ...toStored(operation), onHosts: operation.onHosts }
  return `${JSON.stringify(stored, undefined, 2)}\n`
}

function toStored({ name, args, finish, since, controller, told, suspended, claimed }: OperationRecord): StoredRecord {
  return {
    name,
    args,
    finish,
    since,
    controller,
    told,
    ...(claimed && { claimed }),
    ...(suspended && { beneath: toStored(suspended) }),
  }
}
