import { exitCode } from '#base/errors.ts'
import type { Feature } from '#session/feature.ts'
import type { RunRecorder } from '#session/run-recorder.ts'
import { commandLine } from './command-line.ts'
import { historyPath, maxListLength, runOf, type HistoryEntry, type HistoryLine } from './entry.ts'
import { runOrigin, type RunOrigin } from './origin.ts'
import { appendEntry, writeOnHosts } from './without-lock.ts'

type Run = Parameters<NonNullable<Feature['recordRun']>>[0]
type Result = HistoryEntry['result']

/**
 * Records a run in the hosts' history, through the processes that hold the locks. Writes `running` before the first
 * change, and the result so far when a lock is released, so a killed run stays `running`. An extra SSH command is
 * needed only if the final result or the changed keys differ from the last line written.
 */
export function historyRecorder({ cluster, connections, command, id }: Run, args: readonly string[]): RunRecorder {
  const path = historyPath(cluster)
  const about = {
    run: runOf(id),
    cluster: cluster.name,
    time: new Date().toISOString(),
    command: commandLine(command, args),
  }
  let origin: RunOrigin | undefined
  const changedKeys = new Set<string>()
  let keysWritten = 0
  // The locks that are held now. `hasBegun`: the line `running` was written through this lock.
  const locks = new Set<{ host: string; append(line: string): void; hasBegun: boolean }>()
  const hostsWritten = new Set<string>()
  let lineNumber = 0
  let lastWritten: Result | undefined
  let soFar: Result = 'done'
  // The flag counts only before `--`. The words after that belong to the command of `exec`.
  let allowsDowntime = args.find((word) => word === '--' || word === downtimeFlag) === downtimeFlag
  const lineOf = (result: Result): string => {
    lastWritten = result
    keysWritten = changedKeys.size
    const known = {
      ...(origin ??= runOrigin({ cluster, connections })),
      ...(changedKeys.size > 0 && { changedKeys: shortened([...changedKeys]) }),
      ...(result !== 'running' && { ended: new Date().toISOString() }),
      ...(allowsDowntime && { allowsDowntime }),
    }
    return JSON.stringify({ ...about, ...known, number: ++lineNumber, result } satisfies HistoryLine)
  }
  return {
    path,
    // Called when a host is locked. The returned function is called when that lock ends.
    open(host, append) {
      const lock = { host, append, hasBegun: false }
      locks.add(lock)
      return (isHeld) => {
        locks.delete(lock)
        if (isHeld && lock.hasBegun && soFar !== 'running') append(lineOf(soFar))
      }
    },
    onChange() {
      for (const lock of locks) {
        if (lock.hasBegun) continue
        lock.hasBegun = true
        hostsWritten.add(lock.host)
        lock.append(lineOf('running'))
      }
    },
    onConsent(flag) {
      if (flag === downtimeFlag) allowsDowntime = true
    },
    async onApplied(before, after) {
      for (const key of (await import('./changed-keys.ts')).changedKeys(before, after)) changedKeys.add(key)
    },
    emit(event) {
      // A resumable operation, such as `member replace`, may release the locks several times before it ends. It counts
      // as running until the file that records it as unfinished is removed.
      if (event.type === 'record-written' && soFar !== 'paused') soFar = 'running'
      else if (event.type === 'record-removed') soFar = 'done'
      else if (event.type === 'pause') soFar = 'paused'
      else if (event.type === 'stage-end' && event.outcome === 'failed') soFar = 'failed'
    },
    async end(code) {
      const result = resultOf(code, soFar)
      // Write nothing if the last line already shows this result. A last line with `running` is read as `interrupted`.
      const isWritten =
        lastWritten === undefined || result === (lastWritten === 'running' ? 'interrupted' : lastWritten)
      if (isWritten && keysWritten === changedKeys.size) return
      const script = { text: appendEntry, args: [path, lineOf(result), '0'] }
      // An edit of the inventory may have changed no host, and then all get its entry.
      const hosts = [...connections].filter(([name]) => hostsWritten.size === 0 || hostsWritten.has(name))
      await writeOnHosts(new Map(hosts), () => script)
    },
  }
}

const downtimeFlag = '--allow-downtime'

function shortened(keys: string[]): string[] {
  const shown = maxListLength - 1
  return keys.length <= maxListLength ? keys : [...keys.slice(0, shown), `and ${keys.length - shown} more`]
}

function resultOf(code: number, soFar: Result): Result {
  if (code === exitCode.interrupted) return 'interrupted'
  if (code !== exitCode.done && code !== exitCode.differs) return 'failed'
  return soFar === 'paused' ? 'paused' : 'done'
}
