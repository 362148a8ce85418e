import { closeSync, openSync, readdirSync, renameSync, rmSync, writeSync } from 'node:fs'
import { homedir } from 'node:os'
import { isAbsolute, join } from 'node:path'

import { makeDirectory } from '#base/durable-files.ts'
import type { RunEvent } from '#engine/events.ts'
import type { Environment } from './colors.ts'
import { jsonLine } from './json.ts'

/** The log file of a run, for later questions. */
export interface RunLog {
  readonly path: string
  emit(event: RunEvent): void
  close(): void
  /** The reason why the log could not be written. A run never fails because of its log. */
  problem(): string | undefined
}

/**
 * The number of logs to keep of each series, so that a frequent cron job cannot push out the log of a failed upgrade.
 */
const keptLogs = 50

/**
 * Writes each event immediately, so that the log of a killed run is complete. The runs of one command on one cluster
 * are a series. A run that changes a host moves to a series of its own, whose names end with `.changes.jsonl`.
 */
export function openRunLog(run: { command: string; cluster: string; env: Environment; now?: Date }): RunLog {
  const folder = logFolder(run.env)
  const date = (run.now ?? new Date()).toISOString().replaceAll(':', '')
  const name = `${inFileName(run.command)}-${inFileName(run.cluster)}`
  const pathIn = (series: string): string => join(folder, `${date}-${series}`)
  const readOnlySeries = `${name}.jsonl`
  const changesSeries = `${name}.changes.jsonl`
  let path = pathIn(readOnlySeries)
  let file: number | undefined
  let problem: string | undefined

  function writeOrGiveUp(write: () => void): void {
    try {
      write()
    } catch (error) {
      problem = (error as Error).message
      file = undefined
    }
  }

  writeOrGiveUp(() => {
    makeDirectory(folder, 0o700)
    removeOldLogs(folder, readOnlySeries)
    file = openSync(path, 'a', 0o600)
  })
  return {
    get path() {
      return path
    },
    emit(event) {
      // The progress of uploads has hundreds of events per second and is of no use later.
      if (file === undefined || (event.type === 'progress' && event.state === undefined)) return
      const descriptor = file
      writeOrGiveUp(() => {
        writeSync(descriptor, jsonLine(event, new Date()))
        if (event.type !== 'change-begin' || path === pathIn(changesSeries)) return
        removeOldLogs(folder, changesSeries)
        renameSync(path, pathIn(changesSeries))
        path = pathIn(changesSeries)
      })
    },
    close() {
      if (file !== undefined) closeSync(file)
      file = undefined
    },
    problem: () => problem,
  }
}

function logFolder(env: Environment): string {
  const xdg = env.XDG_STATE_HOME
  const home = xdg !== undefined && isAbsolute(xdg) ? xdg : join(env.HOME ?? homedir(), '.local', 'state')
  return join(home, 'etcd-deploy', 'runs')
}

/** Leaves room for one new log. The names begin with the date, so they sort by time. */
function removeOldLogs(folder: string, series: string): void {
  const logs = readdirSync(folder)
    .filter((name) => /^[\dT.-]+Z-(.*)/.exec(name)?.[1] === series)
    .toSorted()
  for (const name of logs.slice(0, 1 - keptLogs)) rmSync(join(folder, name), { force: true })
}

function inFileName(text: string): string {
  return text.replace(/[^A-Za-z0-9_]+/g, '-')
}
