import { createHash } from 'node:crypto'

import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import type { Connection, Script } from '#host/host.ts'
import { takeLocks } from './locks.ts'
import { isTextOf, operationText, type LocalRecord, type OperationRecord } from './operation.ts'
import type { HostReading } from './playbook.ts'
import type { WriteContext } from './run-context.ts'
import { runScript } from './run-script.ts'
import { scriptFailure } from './script-failure.ts'

/**
 * An operation record is the file that marks a command as unfinished, so that it can be resumed. This is such a record
 * with the locations of its copies: on the controller (the machine that runs etcd-deploy) and on the hosts.
 */
export interface LocatedRecord {
  operation: OperationRecord
  /** The controller's copy, beside the inventory. */
  local: LocalRecord
  /** The path of the copy on every reachable host. */
  hostPath: string
  /** The script that removes the record from a host, with other data that is needed only during an operation. */
  removal: Script
  /** Keeps the record after the last change. The caller removes it after further work, or a later run does. */
  stays?: true
  /** The host of a removed member, which must keep no record. */
  notOn?: string
  /** Hosts that this run does not lock. If an earlier run has left the record there, it is deleted at the end. */
  elsewhere?: ReadonlyMap<string, Connection>
}

/** Returns the text of a file on a host, as it was read under the lock. */
type HostFileText = (host: string, path: string) => string | undefined

/**
 * Writes the record on the controller, and then on the hosts that lack it. In the opposite order, an interruption would
 * leave a record that only hosts have, which no command could finish.
 */
export async function writeRecord(
  locatedRecord: LocatedRecord,
  context: WriteContext,
  textOn?: HostFileText,
): Promise<void> {
  const text = operationText(locatedRecord.operation)
  const hostsWithoutRecord = [...context.connections].filter(
    ([host]) => textOn?.(host, locatedRecord.hostPath) !== text,
  )
  await locatedRecord.local.write(locatedRecord.operation)
  await writeOnHosts(locatedRecord, { ...context, connections: new Map(hostsWithoutRecord) })
  // `onHosts` notes that the hosts have their copies. If these vanish, another controller has ended the operation.
  await locatedRecord.local.write({ ...locatedRecord.operation, onHosts: true })
  context.emit({ type: 'record-written', operation: locatedRecord.operation.name })
}

/** Removes the record after the last change. If this operation has suspended another one, that record is restored. */
export async function endRecord(locatedRecord: LocatedRecord, context: WriteContext): Promise<void> {
  await withdrawRecord(locatedRecord, context)
  context.emit({ type: 'record-removed', operation: locatedRecord.operation.name })
}

/**
 * Like `endRecord`, but emits no event: for example, if the operation is cancelled before its first change. The
 * controller's copy goes last, so that an interrupted removal can be finished. That copy first loses `onHosts`, or the
 * missing copies on the hosts would suggest that another controller had ended the operation.
 */
export async function withdrawRecord(locatedRecord: LocatedRecord, context: WriteContext): Promise<void> {
  const { onHosts: _, ...operation } = locatedRecord.operation
  const { suspended } = operation
  await keepLocally(locatedRecord, operation)
  await removeFromUnlockedHosts(locatedRecord, context)
  if (suspended === undefined) {
    await runOnReachableHosts(locatedRecord, context, 'remove the operation record', locatedRecord.removal)
    await locatedRecord.local.remove()
  } else {
    await writeOnHosts({ ...locatedRecord, operation: suspended }, context)
    await keepLocally(locatedRecord, { ...suspended, onHosts: true })
  }
}

/**
 * Writes the controller's copy. A `claimed` record was found only on hosts, and may be forged. Later commands trust the
 * controller's copy, so for such a record that copy is removed instead.
 */
function keepLocally({ local }: LocatedRecord, operation: OperationRecord): Promise<void> {
  return operation.claimed === true ? local.remove() : local.write(operation)
}

/**
 * Deletes the record on the hosts in `elsewhere`. Without their locks, it must not touch the record of another
 * operation, so the script compares the start time, `since`.
 */
async function removeFromUnlockedHosts(
  { elsewhere, hostPath, operation, notOn }: LocatedRecord,
  context: WriteContext,
): Promise<void> {
  const hosts = [...(elsewhere ?? [])].flatMap(([, each]) => (each.kind === 'connected' ? [each.host] : []))
  const script = { text: removeCopy, args: [hostPath, `"since": ${JSON.stringify(operation.since)}`], changes: true }
  // If a copy remains, the next command finds it and prints how to end the operation.
  await Promise.allSettled(
    hosts
      .filter(({ name }) => name === notOn || !context.connections.has(name))
      .map(async (host) => {
        const { signal } = context
        const timeoutMs = context.timeoutMs(host.name)
        await runScript(host, script, { what: 'remove the operation record', signal, timeoutMs })
      }),
  )
}

const removeCopy = shellFile(import.meta.url, './remove-own-record.sh')

async function writeOnHosts(locatedRecord: LocatedRecord, context: WriteContext): Promise<void> {
  const bytes = Buffer.from(operationText(locatedRecord.operation))
  const content = { kind: 'bytes' as const, bytes, sha256: createHash('sha256').update(bytes).digest('hex') }
  const file = { path: locatedRecord.hostPath, content, mode: 0o600, owner: 'root', group: 'root' }
  await runOnReachableHosts(locatedRecord, context, 'write the operation record', {
    // The host of a new member may lack the directory. Other users than root need access to its parent directories.
    text: '(umask 022; mkdir -p "$(dirname "$1")"); install_files',
    args: [locatedRecord.hostPath],
    files: [file],
  })
}

async function runOnReachableHosts(
  { notOn }: LocatedRecord,
  context: WriteContext,
  what: string,
  script: Script,
): Promise<void> {
  const hosts = [...context.connections.values()].flatMap((each) => (each.kind === 'connected' ? [each.host] : []))
  const holders = hosts.filter(({ name }) => name !== notOn)
  await Promise.all(
    holders.map(async (host) => {
      const { signal, fence } = context
      const timeoutMs = context.timeoutMs(host.name)
      const result = await runScript(host, script, { what, signal, timeoutMs, fence })
      if (result.code !== 0) throw new DeployError(scriptFailure(host.name, what, result))
    }),
  )
}

/**
 * Some operations pause after a stage, and print what the user must do, such as giving clients new certificates. This
 * records that the instructions were printed: only then may `--continue` pass the pause, which could otherwise lock
 * clients out. `alsoRecord` runs under the same locks.
 */
export async function recordPause(
  { operation, ...locations }: LocatedRecord,
  stage: string,
  context: WriteContext,
  alsoRecord?: () => Promise<void>,
): Promise<void> {
  // `told` lists the stages whose instructions were printed.
  if (operation.told.includes(stage)) return
  const script = { text: 'cat -- "$1" 2>/dev/null || :', args: [locations.hostPath] }
  const locks = await takeLocks(context.connections, context.fence, {
    ...context,
    probes: () => [{ name: 'record', script }],
  })
  try {
    // Since this run released its locks, another one may have ended or reversed the operation.
    if (![...locks.readings.values()].every((reading) => hasRecord(reading, operation))) return
    await alsoRecord?.()
    const pausedRecord = { ...operation, told: [...operation.told, stage] }
    const signal = AbortSignal.any([context.signal, locks.lost])
    await writeRecord({ ...locations, operation: pausedRecord }, { ...context, signal })
  } finally {
    await locks.release()
  }
}

function hasRecord(reading: HostReading, operation: OperationRecord): boolean {
  return reading.kind === 'read' && isTextOf(operation, reading.outputs['record']?.stdout ?? '')
}
