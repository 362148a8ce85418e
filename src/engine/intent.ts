import { createHash } from 'node:crypto'

import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import type { Connection, Script } from '#host/host.ts'
import { takeLocks } from './locks.ts'
import { operationText, type LocalRecord, type OperationRecord } from './operation.ts'
import type { HostReading } from './playbook.ts'
import type { Writer } from './run-context.ts'
import { runScript } from './run-script.ts'
import { scriptFailure } from './script-failure.ts'

/** An operation record and the places where it is kept. */
export interface Intent {
  operation: OperationRecord
  /** Beside the inventory. */
  local: LocalRecord
  /** On every reachable host. */
  hostPath: string
  /** Removes the record from a host, with all that lasts only as long as an operation. */
  removal: Script
  /** Keep the record after the last change, until the user has edited the inventory. */
  stays?: true
  /** The host of a removed member, which must keep no record. */
  notOn?: string
  /** Hosts that this run does not lock. If an earlier run has left the record there, it is deleted at the end. */
  elsewhere?: ReadonlyMap<string, Connection>
}

/** Returns the text of a file on a host, as it was read under the lock. */
type TextOn = (host: string, path: string) => string | undefined

/** Writes the local record first, because no command could finish an operation that only the hosts have recorded. */
export async function writeRecord(intent: Intent, context: Writer, textOn?: TextOn): Promise<void> {
  const text = operationText(intent.operation)
  const lacking = [...context.connections].filter(([host]) => textOn?.(host, intent.hostPath) !== text)
  await intent.local.write(intent.operation)
  await writeOnHosts(intent, { ...context, connections: new Map(lacking) })
  await intent.local.write({ ...intent.operation, onHosts: true })
  context.emit({ type: 'record-written', operation: intent.operation.name })
}

/** Ends an operation after its last change. The record of a suspended operation takes the place of its own. */
export async function endIntent(intent: Intent, context: Writer): Promise<void> {
  await withdrawIntent(intent, context)
  context.emit({ type: 'record-removed', operation: intent.operation.name })
}

/**
 * Removes the record without an event, as for an operation that is cancelled before its first change. The local record
 * is removed last, so that this controller can finish the removal if it is interrupted. Without `onHosts`, the record
 * does not look as if another controller had ended the operation.
 */
export async function withdrawIntent(intent: Intent, context: Writer): Promise<void> {
  const { onHosts: _, ...operation } = intent.operation
  const { suspended } = operation
  await keepLocally(intent, operation)
  await removeElsewhere(intent, context)
  if (suspended === undefined) {
    await onReachable(intent, context, 'remove the operation record', intent.removal)
    await intent.local.remove()
  } else {
    await writeOnHosts({ ...intent, operation: suspended }, context)
    await keepLocally(intent, { ...suspended, onHosts: true })
  }
}

/** Writes the local record, unless it is an unconfirmed record from a host: later commands trust the local one. */
function keepLocally({ local }: Intent, operation: OperationRecord): Promise<void> {
  return operation.claimed === true ? local.remove() : local.write(operation)
}

/** This run does not hold the locks of these hosts, so it deletes only copies of its own record. */
async function removeElsewhere({ elsewhere, hostPath, operation, notOn }: Intent, context: Writer): Promise<void> {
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

async function writeOnHosts(intent: Intent, context: Writer): Promise<void> {
  const bytes = Buffer.from(operationText(intent.operation))
  const content = { kind: 'bytes' as const, bytes, sha256: createHash('sha256').update(bytes).digest('hex') }
  const file = { path: intent.hostPath, content, mode: 0o600, owner: 'root', group: 'root' }
  await onReachable(intent, context, 'write the operation record', {
    // The host of a new member may lack the directory. Other users than root need access to its parent directories.
    text: '(umask 022; mkdir -p "$(dirname "$1")"); install_files',
    args: [intent.hostPath],
    files: [file],
  })
}

async function onReachable({ notOn }: Intent, context: Writer, what: string, script: Script): Promise<void> {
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
 * Records that the instructions for the pause after this stage were printed, so that `--continue` may pass it. If a run
 * is interrupted before this, the next one prints them again instead of continuing, as clients without new certificates
 * would be locked out. `alsoRecord` runs under the same locks.
 */
export async function recordPause(
  { operation, ...places }: Intent,
  stage: string,
  context: Writer,
  alsoRecord?: () => Promise<void>,
): Promise<void> {
  if (operation.told.includes(stage)) return
  const script = { text: 'cat -- "$1" 2>/dev/null || :', args: [places.hostPath] }
  const locks = await takeLocks(context.connections, context.fence, {
    ...context,
    probes: () => [{ name: 'record', script }],
  })
  try {
    // Since this run released its locks, another one may have ended or reversed the operation.
    if (![...locks.readings.values()].every((reading) => holds(reading, operationText(operation)))) return
    await alsoRecord?.()
    const told = { ...operation, told: [...operation.told, stage] }
    const signal = AbortSignal.any([context.signal, locks.lost])
    await writeRecord({ ...places, operation: told }, { ...context, signal })
  } finally {
    await locks.release()
  }
}

function holds(reading: HostReading, text: string): boolean {
  return reading.kind === 'read' && reading.outputs['record']?.stdout.trim() === text.trim()
}
