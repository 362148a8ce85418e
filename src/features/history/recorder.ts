import { hostname } from 'node:os'

import { exitCode } from '#base/errors.ts'
import { administrator } from '#base/own-user.ts'
import { ownVersion } from '#base/own-version.ts'
import type { Feature, RunRecorder } from '#session/feature.ts'
import { commandLine } from './command-line.ts'
import { historyPath, runOf, type HistoryEntry, type HistoryLine } from './entry.ts'

type Run = Parameters<NonNullable<Feature['recordRun']>>[0]
type Result = HistoryEntry['result']

/**
 * Records a run in the hosts' history, through the processes that hold the locks. Writes `running` before the first
 * change, and the result so far when a lock is released, so a killed run stays `running`. An extra SSH command is
 * needed only if the final result differs from the last line written.
 */
export function historyRecorder({ cluster, connections, command, id }: Run, args: readonly string[]): RunRecorder {
  const path = historyPath(cluster)
  const about = {
    run: runOf(id),
    cluster: cluster.name,
    time: new Date().toISOString(),
    administrator: administrator(),
    controller: hostname(),
    command: commandLine(command, args),
    version: ownVersion(),
  }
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
    const known = {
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
      if (lastWritten === undefined || result === (lastWritten === 'running' ? 'interrupted' : lastWritten)) return
      const script = { text: 'printf "%s\\n" "$2" >>"$1"', args: [path, lineOf(result)], changes: true }
      const options = { what: 'record the result', signal: AbortSignal.timeout(patienceMs), timeoutMs: patienceMs }
      const hosts = [...hostsWritten].map((name) => connections.get(name))
      await Promise.allSettled(
        hosts.flatMap((each) => (each?.kind === 'connected' ? [each.host.run([script], options)] : [])),
      )
    },
  }
}

const downtimeFlag = '--allow-downtime'

/** Short, so that a failed run does not wait long for a host whose connection is lost. */
const patienceMs = 3000

function resultOf(code: number, soFar: Result): Result {
  if (code === exitCode.interrupted) return 'interrupted'
  if (code !== exitCode.done && code !== exitCode.differs) return 'failed'
  return soFar === 'paused' ? 'paused' : 'done'
}
