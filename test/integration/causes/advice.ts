import { expect } from 'vitest'

import type { ClusterStatus, MemberStatus } from '#features/status/model.ts'
import { runEtcdDeploy, type Run } from '../../instruments/run-cli.ts'
import type { Site } from '../support/site.ts'

export interface Status extends ClusterStatus {
  /** The whole output, for the message of a failed expectation, and for what it must not say. */
  text: string
  of(name: string): MemberStatus | undefined
}

export async function statusOf(site: Site): Promise<Status> {
  const { stdout } = await site.run('status')
  const status = JSON.parse(stdout) as ClusterStatus
  return { ...status, text: stdout, of: (name) => status.members.find((member) => member.name === name) }
}

export async function untilStatusIsGreen(site: Site): Promise<void> {
  const outcome = async (): Promise<string> => {
    const { exitCode, text } = await statusOf(site)
    return exitCode === 0 ? 'green' : text
  }
  await expect.poll(outcome, { timeout: 45_000, interval: 1000 }).toBe('green')
}

/** Runs the first suggested command in the output of `--json` that has this text. */
export function follow(site: Site, output: string, part: string, flags: readonly string[] = []): Promise<Run> {
  const suggestions = [...output.matchAll(/"suggestions":\s*(\[\s*\[[^]*?"\s*\]\s*\])/g)].flatMap(
    ([, list = '']) => JSON.parse(list) as string[][],
  )
  const args = suggestions.find((each) => each.join(' ').includes(part))
  if (args === undefined) throw new Error(`no suggestion has "${part}": ${output}`)
  return runEtcdDeploy([...args, ...flags], { env: site.env, timeoutMs: 150_000 })
}
