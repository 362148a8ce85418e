import { beforeAll } from 'vitest'

import { labReset, type NodeName } from '../../lab/lab.ts'
import { newSite, type Site } from '../support/site.ts'

/** Gives a group of tests a new site with new hosts for these nodes, and node4 as the machine of a client. */
export function withHosts(nodes: NodeName[], use: (site: Site) => void): void {
  beforeAll(async () => {
    await labReset([...nodes, 'node4'])
    const site = await newSite({ nodes })
    use(site)
    return () => site.remove()
  })
}
