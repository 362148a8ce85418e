import { expect } from 'vitest'

import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { eventText } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'

export const auth = { root: { password: { env: 'ROOT_PASSWORD' } } }

/** Has the characters that a shell or `NAME:PASSWORD` would take for its own. */
export const firstPassword = 'first: "pass\\word" $(of) rööt'

/** Runs a command, with this password at hand or none, and expects the exit code. */
export async function runWith(site: Site, password: string | undefined, command: string[], code = 0): Promise<Run> {
  const run = await site.run(command, { env: { ROOT_PASSWORD: password }, timeoutMs: 400_000 })
  expect(run.code, `${command.join(' ')}\n${run.events.length > 1 ? eventText(run) : run.stdout}`).toBe(code)
  return run
}

/** Lent passwords end with the connection, which the host notices a moment later. */
export async function expectNoLoans(hosts: readonly NodeName[]): Promise<void> {
  const loans = () =>
    Promise.all(hosts.map((host) => hostOutput(host, "ls /run /var/lib | sed -n '/etcd-deploy-loan/p'")))
  await expect.poll(async () => (await loans()).join(''), { timeout: 30_000 }).toBe('')
}
