import { existsSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { homedir, tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { makeDirectory, removePath, writeFiles } from '#base/durable-files.ts'
import { ownUser } from '#base/own-user.ts'
import { intervalText } from '../interval.ts'
import type { MaintainJob } from './job.ts'
import { agentText, isAgentFor } from './launch-agent.ts'
import { mustRun, readOutput, runProgram, type Output } from './programs.ts'
import type { Scheduler } from './scheduler.ts'

/** A LaunchAgent on macOS, where cron skips the runs that fall into sleep. */
export function launchdScheduler(label: string): Scheduler {
  const plist = join(homedir(), 'Library/LaunchAgents', `${label}.plist`)
  const log = join(homedir(), 'Library/Logs', `${label}.log`)
  const secretsFile = join(homedir(), '.config/etcd-deploy', `${label}.env`)
  const { username } = ownUser()
  return {
    timer: plist,
    service: plist,
    secretsFile,
    notes: [`its output: ${log}`, `it runs only while ${username} is logged in on this Mac`],
    obstacle: async () =>
      (await exists(domain()))
        ? undefined
        : `${username} is not logged in on this Mac's screen, which a LaunchAgent needs`,
    isFor: isAgentFor,
    intervalOf: (wantedS) => Math.max(60, wantedS),
    files: (job, everyS) => {
      const options = ['--every', intervalText(everyS)]
      const content = agentText(job, { label, options, secretsFile, stdout: log, stderr: log, everyS })
      return [{ path: plist, content, publicMode: 0o644 }]
    },
    runOnce: (job, options) => runOnce(job, options, `${label}-trial-${process.pid}`, secretsFile),
    start: async () => {
      makeDirectory(dirname(log), 0o700)
      await unload(label)
      // launchd refuses to load a job that was once disabled.
      await mustRun(['launchctl', 'enable', `${domain()}/${label}`])
      await mustRun(['launchctl', 'bootstrap', domain(), plist])
    },
    remove: async () => {
      await unload(label)
      removePath(plist)
    },
  }
}

const trialTimeoutS = 480
const unloadTimeoutS = 30

/** Loads a temporary agent, because macOS may deny it directories and networks that the terminal can use. */
async function runOnce(
  job: MaintainJob,
  options: readonly string[],
  label: string,
  secretsFile: string,
): Promise<Output> {
  const folder = await mkdtemp(join(tmpdir(), 'etcd-deploy-trial-'))
  const plist = join(folder, `${label}.plist`)
  const endFile = join(folder, 'ended')
  const output = { stdout: join(folder, 'stdout'), stderr: join(folder, 'stderr') }
  try {
    const content = agentText(job, { label, options, secretsFile, endFile, ...output })
    writeFiles([{ path: plist, content, publicMode: 0o644 }])
    await mustRun(['launchctl', 'bootstrap', domain(), plist])
    await waitUntil(() => existsSync(endFile), trialTimeoutS)
    return await readOutput(output)
  } finally {
    await unload(label)
    await rm(folder, { recursive: true, force: true })
  }
}

/** `bootout` returns before the job has ended, and until then `bootstrap` fails for the same label. */
async function unload(label: string): Promise<void> {
  const target = `${domain()}/${label}`
  await runProgram(['launchctl', 'bootout', target])
  if (!(await waitUntil(async () => !(await exists(target)), unloadTimeoutS)))
    await mustRun(['launchctl', 'bootout', target])
}

function domain(): string {
  return `gui/${ownUser().uid}`
}

async function exists(target: string): Promise<boolean> {
  return (await runProgram(['launchctl', 'print', target])).code === 0
}

async function waitUntil(isDone: () => boolean | Promise<boolean>, seconds: number): Promise<boolean> {
  for (const deadline = Date.now() + seconds * 1000; Date.now() < deadline; await sleep(200))
    if (await isDone()) return true
  return false
}
