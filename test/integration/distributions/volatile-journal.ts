import { expect } from 'vitest'

import type { Suggesting } from '#base/suggest.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import type { Site } from '../support/site.ts'

/** Imitates RHEL, which has `Storage=auto` and no /var/log/journal. As after a reboot, the earlier lines are gone. */
export async function makeJournalVolatile(host: NodeName): Promise<void> {
  await hostOutput(host, 'rm -rf /var/log/journal; systemctl restart systemd-journald')
}

/** Runs the first command that a finding suggests. */
export async function followAdvice(site: Site, finding: object | undefined): Promise<void> {
  const [args = []] = (finding as Suggesting).suggestions ?? []
  const run = await runEtcdDeploy(args, { cwd: site.folder, env: site.env, timeoutMs: 60_000 })
  expect(run.code, run.stdout + run.stderr).toBe(0)
}
