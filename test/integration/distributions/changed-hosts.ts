import { expect, onTestFinished } from 'vitest'

import { hostOutput, labReset } from '../../lab/lab.ts'
import { eventText, summaryOf } from '../support/run-events.ts'
import { newSite, type Site, type SiteOptions } from '../support/site.ts'

/** Returns a site whose new hosts a script has made like those of another distribution. */
export async function siteWith(
  script: string,
  { nodes = ['node1'], ...options }: Partial<SiteOptions> = {},
): Promise<Site> {
  await labReset([...nodes])
  const site = await newSite({ nodes, ...options })
  onTestFinished(() => site.remove())
  await Promise.all(nodes.map((host) => hostOutput(host, `set -e; ${script}`)))
  return site
}

export async function expectUnchanged(site: Site): Promise<void> {
  const run = await site.run('up')
  expect(run.code, eventText(run)).toBe(0)
  expect(summaryOf(run).changed).toEqual([])
}

/** Runs a command on node1, in a login shell of the user `deploy`. */
export function typed(command: string): Promise<string> {
  return hostOutput('node1', 'su - deploy', command)
}
