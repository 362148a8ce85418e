import type { ChildProcess } from 'node:child_process'
import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

import { engineAnswers } from './docker.ts'
import { planEngine, type EnginePlan } from './needs/plan-engine.mjs'
import { readMachine } from './needs/read-machine.mjs'
import { engineLog, enginePid, startEngine } from './own-engine.ts'
import { LabError, mustRun } from './process.ts'

/** Returns what the lab must do to get a Docker engine. Throws if this machine cannot have one. */
export function enginePlan(): EnginePlan {
  const plan = planEngine(readMachine())
  if ('problem' in plan) throw new LabError(plan.problem)
  return plan
}

/** Describes the changes of the machine, as part of a question. Returns undefined if there are none. */
export function describePlan({ install, start }: EnginePlan): string | undefined {
  const words = [
    ...(install.length > 0 ? [`install ${install.join(', ')} with apt-get`] : []),
    ...(start ? ['start a Docker engine'] : []),
  ]
  return words.length > 0 ? words.join(' and ') : undefined
}

/** Uses the running engine. If there is none, on Debian as root, it installs the missing packages and starts an engine for the lab. */
export async function ensureEngine(say: (line: string) => void): Promise<void> {
  const { install, start } = enginePlan()
  if (install.length > 0) {
    say(`installing ${install.join(', ')}`)
    await mustRun('apt-get', ['update'])
    const env = { DEBIAN_FRONTEND: 'noninteractive' }
    await mustRun('apt-get', ['install', '-y', '--no-install-recommends', ...install], { env, timeoutMs: 600_000 })
  }
  if (!start || (await engineAnswers())) return
  // With systemd the package starts an engine by itself, and an engine of the lab may still be starting.
  const packaged = install.includes('docker.io') && existsSync('/run/systemd/system')
  if ((packaged || enginePid() !== undefined) && (await answersWithin(15_000))) return
  say('starting a Docker engine for the lab')
  const engine = startEngine()
  if (await answersWithin(60_000, engine)) return
  const { file, lastLine } = engineLog()
  throw new LabError(`the Docker engine did not start: ${lastLine}\n(${file})`)
}

async function answersWithin(timeoutMs: number, engine?: ChildProcess): Promise<boolean> {
  const deadline = Date.now() + timeoutMs
  while (Date.now() < deadline && (engine?.exitCode ?? null) === null) {
    if (await engineAnswers()) return true
    await sleep(200)
  }
  return false
}
