import { spawn, type ChildProcess } from 'node:child_process'
import { existsSync, mkdirSync, openSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { folders } from './folders.ts'
import { LabError, environment } from './process.ts'

const pidFile = join(folders.engine, 'dockerd.pid')
const containerdPidFile = '/var/run/docker/containerd/containerd.pid'
const logFile = join(folders.engine, 'dockerd.log')

/** Starts a Docker engine that outlives this command. */
export function startEngine(): ChildProcess {
  mkdirSync(folders.engine, { recursive: true, mode: 0o711 })
  // After a kill other processes may have these PIDs, and dockerd would take them for a running engine.
  if (enginePid() === undefined) rmSync(pidFile, { force: true })
  if (!commandOf(Number(read(containerdPidFile)))[0]?.endsWith('containerd')) rmSync(containerdPidFile, { force: true })
  const log = openSync(logFile, 'a')
  const folder = ['--data-root', folders.engine, '--pidfile', pidFile]
  // The lab needs neither NAT nor the default bridge, so the network of the machine is not changed.
  const child = spawn('dockerd', ['--iptables=false', '--ip6tables=false', '--bridge=none', ...folder], {
    detached: true,
    // A test run deletes its temporary directory at its end, and the engine needs one for each `docker exec`.
    env: { ...environment, TMPDIR: '/tmp' },
    stdio: ['ignore', log, log],
  })
  child.unref()
  return child
}

export function engineLog(): { file: string; lastLine: string } {
  return { file: logFile, lastLine: read(logFile).trim().split('\n').at(-1) ?? '' }
}

/** Stops the engine only if the lab started it. */
export async function stopEngine(): Promise<boolean> {
  const pid = enginePid()
  if (pid === undefined) return false
  process.kill(pid, 'SIGTERM')
  for (let waitedMs = 0; enginePid() !== undefined; waitedMs += 200) {
    if (waitedMs > 30_000) throw new LabError(`the lab's Docker engine (pid ${pid}) does not stop; see ${logFile}`)
    await sleep(200)
  }
  return true
}

/** Returns the PID of the lab's engine if it runs. The PID file is not enough, because it is left after a kill or a reboot. */
export function enginePid(): number | undefined {
  const pid = Number(read(pidFile))
  if (!Number.isInteger(pid) || pid <= 0) return undefined
  const command = commandOf(pid)
  return command[0]?.endsWith('dockerd') && command.includes(folders.engine) ? pid : undefined
}

/** An engine that stops deletes its PID file. A file that is left means that it was killed, and its hosts may still be running. */
export function engineWasKilled(): boolean {
  return existsSync(pidFile) && enginePid() === undefined
}

function commandOf(pid: number): string[] {
  return read(`/proc/${pid}/cmdline`).split('\0')
}

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
