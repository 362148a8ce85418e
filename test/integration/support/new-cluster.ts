import { labReset, type NodeName } from '../../lab/lab.ts'
import { expectDone } from './run-events.ts'
import { newSite, type Site, type SiteOptions } from './site.ts'

export type ClusterOptions = Partial<SiteOptions> & { onDisks?: boolean }

/** Resets the hosts and forms a new cluster on them. */
export async function newCluster(
  hosts: readonly NodeName[],
  { onDisks = false, ...options }: ClusterOptions = {},
): Promise<Site> {
  await labReset([...hosts], { onDisks })
  const site = await newSite({ nodes: hosts, ...options })
  await expectDone(site.run('up'))
  return site
}
