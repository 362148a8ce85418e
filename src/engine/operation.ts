import { open, readFile, rename, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { makeDirectory } from '../base/make-directory.ts'

/**
 * The record of an operation with several stages, from before the first change until after the last. It holds no progress: the current
 * stage is always read from the hosts and from etcd.
 */
export interface OperationRecord {
  /** The name of the playbook: `rotate-certs --ca`. */
  name: string
  /** The arguments, and facts that the operation replaces, such as old addresses. */
  args: Readonly<Record<string, unknown>>
  /** The command that resumes and finishes the operation. */
  finish: string
  since: string
  controller: string
  /** Stages whose instructions for the pause were printed. `--continue` passes no other pause. */
  told: readonly string[]
  /** Another unfinished operation, which is paused until this one has ended. */
  suspended?: OperationRecord
  /** Only in the local record: the hosts have the record too. If no host has it any more, another controller has ended the operation. */
  onHosts?: true
}

/** The format of the files, in which the suspended operation has its name from the first release. */
type Stored = Omit<OperationRecord, 'suspended'> & { beneath?: Stored }

export async function readOperation(path: string): Promise<OperationRecord | undefined> {
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined
    throw error
  })
  return text === undefined ? undefined : parseOperation(text)
}

export function parseOperation(text: string): OperationRecord | undefined {
  try {
    return operationOf(JSON.parse(text) as Partial<Stored>)
  } catch {
    return undefined
  }
}

function operationOf(value: Partial<Stored>): OperationRecord | undefined {
  if (typeof value.name !== 'string' || typeof value.finish !== 'string') return undefined
  const { name, finish, since = '', controller = '', args = {}, told = [], onHosts } = value
  const suspended = value.beneath && operationOf(value.beneath)
  return { name, finish, since, controller, args, told, ...(suspended && { suspended }), ...(onHosts && { onHosts }) }
}

/** The text of the record on the hosts. The order of its fields is fixed, as texts are compared. */
export function operationText(operation: OperationRecord): string {
  return `${JSON.stringify(inOrder(operation), undefined, 2)}\n`
}

function inOrder({ name, args, finish, since, controller, told, suspended }: OperationRecord): Stored {
  return { name, args, finish, since, controller, told, ...(suspended && { beneath: inOrder(suspended) }) }
}

export async function writeOperation(path: string, operation: OperationRecord): Promise<void> {
  makeDirectory(dirname(path), 0o700)
  const temporary = `${path}.${process.pid}.tmp`
  const file = await open(temporary, 'w', 0o600)
  try {
    const local = { ...inOrder(operation), onHosts: operation.onHosts }
    await file.writeFile(`${JSON.stringify(local, undefined, 2)}\n`)
    await file.sync()
  } finally {
    await file.close()
  }
  await rename(temporary, path)
}

export async function removeOperation(path: string): Promise<void> {
  await rm(path, { force: true })
}
