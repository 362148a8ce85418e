import { spawn } from 'node:child_process'

import { expect, onTestFinished } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { program } from '../../instruments/run-cli.ts'
import type { Site } from '../support/site.ts'

/** Runs `status --watch` until `end`, which presses Ctrl-C and returns the exit code, or until the test ends. */
export function watch(site: Site, ...args: string[]) {
  const child = spawn(process.execPath, [program, 'status', '-i', site.file, '--json', '--watch', ...args], {
    env: { ...process.env, ...site.env },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  onTestFinished(() => void child.kill('SIGKILL'))
  let stdout = ''
  child.stdout.on('data', (chunk: Buffer) => (stdout += chunk.toString()))
  const ended = new Promise<number | null>((resolve) => child.on('close', resolve))
  const states = (): ClusterStatus[] =>
    stdout
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as ClusterStatus)
  return {
    states,
    until: (expected: object) =>
      expect.poll(() => states().at(-1), { timeout: 60_000, interval: 100 }).toMatchObject(expected),
    end(): Promise<number | null> {
      child.kill('SIGINT')
      return ended
    },
  }
}
