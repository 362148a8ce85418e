import type { ChildProcess } from 'node:child_process'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

import { expect, onTestFinished } from 'vitest'

import type { Run } from '../../instruments/run-cli.ts'
import { isStopped } from '../../instruments/while-stopped.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { startEtcdDeploy } from '../kill/started.ts'
import { footprints } from './footprint.ts'
import { ownEtcdctl } from './lost-hosts.ts'
import { expectDone, expectOutcome, problemText, problemsOf, type Outcome } from './run-events.ts'
import type { Site } from './site.ts'

export async function expectEnd(running: Promise<Run>, code: number, ...outcomes: Outcome[]): Promise<Run> {
  const run = await running
  expectOutcome(run, code, outcomes)
  return run
}

/** Expects that the command fails, and that it has changed none of the hosts. */
export async function expectRefused(
  hosts: readonly NodeName[],
  command: () => Promise<Run>,
  code: number,
  ...outcomes: Outcome[]
): Promise<Run> {
  const before = await readHostStates(hosts)
  const run = await expectEnd(command(), code, ...outcomes)
  expect(await readHostStates(hosts)).toEqual(before)
  return run
}

/** Leaves out the time of the directory in which a snapshot is prepared. */
export async function readHostStates(hosts: readonly NodeName[]): Promise<string[]> {
  return (await footprints(hosts)).map((text) => text.replace(/^\/var\/lib\/etcd-deploy\/etcd .*$/m, ''))
}

/** Returns the words of the first command in the advice that matches, without the inventory, which `site.run` adds. */
export function advised(run: Run, pattern: RegExp): string[] {
  const commands = problemsOf(run).flatMap(({ suggestions = [] }) => suggestions)
  const command = commands.find((each) => pattern.test(each.join(' ')))
  if (command === undefined) throw new Error(`no advice matches ${pattern}:\n${problemText(run)}`)
  expect(command).toContain('-i')
  const [name = '', second = '', ...rest] = command.toSpliced(command.indexOf('-i'), 2)
  return name === 'snapshot' ? [`${name} ${second}`, ...rest] : [name, second, ...rest]
}

/** Kills the command as soon as one host has finished this change. */
export async function killAfter(site: Site, words: string[], change: string): Promise<void> {
  const controller = startEtcdDeploy([...words, '-i', site.file, '--json'], site.env)
  await controller.printed(new RegExp(`"type":"change-end".*${change}`))
  controller.signal('SIGKILL')
  await controller.ended
}

/** Holds a restore for `holdS` after the end of the old cluster. `outageS` is the time from then to the end of the command. */
export async function restoreWithOutage(
  site: Site,
  words: string[],
  holdS: number,
): Promise<{ run: Run; outageS: number }> {
  let begunMs = 0
  const run = await runHeld(site, words, '"wave".*move the new data', async () => {
    begunMs = Date.now()
    await sleep(1000 * holdS)
  })
  return { run, outageS: Math.round((Date.now() - begunMs) / 1000) }
}

/** Holds the command after the event that matches `after`, until `meanwhile` has ended. The command must succeed. */
export async function runHeld(
  site: Site,
  words: string[],
  after: string,
  meanwhile: () => Promise<unknown>,
): Promise<Run> {
  let child: ChildProcess | undefined
  const stop = { killAfter: after, signal: 'SIGSTOP' } as const
  const running = site.run(words, { ...stop, onStart: (started) => void (child = started), timeoutMs: 300_000 })
  const hasEnded = (): boolean => child?.exitCode !== null
  await expect.poll(() => hasEnded() || isStopped(child?.pid), { timeout: 150_000 }).toBe(true)
  const wasHeld = !hasEnded()
  await meanwhile().finally(() => child?.kill('SIGCONT'))
  await expectDone(running)
  expect(wasHeld).toBe(true)
  return running
}

/** Writes 120 keys, one of them with a lease, after a deletion and a compaction. */
export async function putKeys(host: NodeName): Promise<void> {
  await hostOutput(
    host,
    `set -e
     etcdctl put old 1; etcdctl del old; etcdctl compact --physical 3
     etcdctl put kept/leased yes --lease="$(etcdctl lease grant 3600 | cut -d' ' -f2)"
     { echo; for i in $(seq 100); do echo "put app/$i v"; done; for i in $(seq 19); do echo "put kept/$i v"; done; echo; echo; } | etcdctl txn`,
  )
}

/** The revision and the number of keys, according to the host's own member. */
export async function readDataOn(host: NodeName): Promise<{ revision: number; keys: number }> {
  const answer = await hostOutput(host, `${ownEtcdctl} get '' --prefix --keys-only --limit 1 -w json`)
  const { header, count = 0 } = JSON.parse(answer) as { header: { revision: number }; count?: number }
  return { revision: header.revision, keys: count }
}

/** Starts a mirror of releases that has no file, and returns its URL. */
export async function emptyMirror(): Promise<string> {
  const server = createServer((_, response) => response.writeHead(404).end())
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/{file}`
}
