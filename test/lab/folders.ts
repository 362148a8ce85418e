import { homedir } from 'node:os'
import { join } from 'node:path'

import { lab } from './hosts.ts'

const cacheRoot = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache')

/** Outside the repository, so that all clones share one lab and its downloads. */
export const cache = join(cacheRoot, 'etcd-deploy-lab')

export const folders = {
  releases: join(cache, 'releases'),
  /** Builds of earlier commits of etcd-deploy. */
  programs: join(cache, 'programs'),
  base: join(cache, 'base'),
  engine: join(cache, 'engine'),
  /** Keys, known_hosts and passwords. `test/lab/.state` is a link to this directory. */
  state: join(cache, lab.LAB_PROJECT.replace('etcd-deploy-lab', 'state')),
  stateLink: join(import.meta.dirname, '.state'),
}
