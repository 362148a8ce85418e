import { spawn, type ChildProcess } from 'node:child_process'
import { rm } from 'node:fs/promises'

import { shellFile } from '#base/shell-file.ts'
import { tail } from '../shell/tail.ts'
import type { MasterFolder } from './folder.ts'
import { withoutKeyLines } from './user-key.ts'

/** The ssh process of a ControlMaster connection, with a parent that cleans up even if this process is killed. */
export interface Holder {
  /** Resolves when ssh has ended, with its last output and that of the programs that it started. */
  ended: Promise<LastSshOutput>
  end(): void
}

export interface LastSshOutput {
  log: string
  stderr: string
}

/**
 * Starts a ControlMaster connection. However this process ends, the closed pipe ends ssh and removes its directory. ssh
 * runs in its own session, because it must survive Ctrl-C: the connection is still needed to end commands on the host.
 */
export function hold(folder: MasterFolder, words: readonly string[], env: NodeJS.ProcessEnv): Holder {
  const child = spawn('/bin/sh', ['-c', holdScript, 'sh', folder.path, folder.log, 'ssh', ...words], {
    detached: true,
    env,
    stdio: ['pipe', 'pipe', 'pipe'],
  })
  child.stdin.on('error', () => {})
  return { ended: waitForLastOutput(child, folder), end: () => void child.stdin.end() }
}

async function waitForLastOutput(child: ChildProcess, folder: MasterFolder): Promise<LastSshOutput> {
  const log = tail(8192)
  const stderr = tail(4096)
  child.stdout?.on('data', (chunk: Buffer) => log.add(chunk))
  child.stderr?.on('data', (chunk: Buffer) => stderr.add(chunk))
  const failure = await new Promise<Error | undefined>((resolve) => {
    child.once('error', resolve)
    child.once('close', () => resolve(undefined))
    // A background process of a ProxyCommand may keep stderr open
    child.once('exit', () => setTimeout(() => resolve(undefined), 1000).unref())
  })
  await rm(folder.path, { recursive: true, force: true })
  return { log: failure?.message ?? withoutFrames(withoutKeyLines(log.text())), stderr: withoutFrames(stderr.text()) }
}

/** Removes the frames of @ signs that ssh prints around its warnings. */
function withoutFrames(text: string): string {
  const lines = text.split(/\r?\n/).filter((line) => line.trim() !== '' && !/^@+$/.test(line))
  return lines.map((line) => line.replaceAll(/^@\s+|\s+@$/g, '')).join('\n')
}

const holdScript = shellFile(import.meta.url, './hold-master.sh')
