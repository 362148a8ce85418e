import { setTimeout as sleep } from 'node:timers/promises'

import { quote } from '#base/quote.ts'
import { hostOutput } from '../../test/lab/lab.ts'
import { mustRun } from '../../test/lab/process.ts'
import type { Site } from '../site.ts'
import { writeSteadily } from './first-write.ts'

/** Kills the first member amid writes, so that its log is ahead of its database. As after a power cut, none of its data is cached. */
export async function killSurvivor(site: Site): Promise<void> {
  const killed = new AbortController()
  const writing = writeSteadily(site, killed.signal)
  await sleep(500)
  await hostOutput('node1', 'systemctl kill -s KILL etcd; systemctl stop etcd').finally(() => killed.abort())
  await writing
  await hostOutput('node1', evictCommand('/var/lib/etcd'))
}

/** Takes a file of the controller out of the page cache. */
export async function evict(file: string): Promise<void> {
  await mustRun('sh', ['-c', evictCommand(file)])
}

/** Linux keeps pages that it has yet to write. */
function evictCommand(path: string): string {
  return `find ${quote(path)} -type f -exec sync {} \\; -exec dd if={} iflag=nocache count=0 status=none \\;`
}
