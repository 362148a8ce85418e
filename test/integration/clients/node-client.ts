import { join } from 'node:path'

import { cachedFolder } from '../../lab/cached-folder.ts'
import { cache } from '../../lab/folders.ts'
import { labHost, type NodeName } from '../../lab/lab.ts'
import { mustRun } from '../../lab/process.ts'
import { installNode } from './programs.ts'

const release = '1.1.2'

/** Copies Node.js and the library etcd3 to the host, and returns the command that runs a script with them. */
export async function installEtcd3(host: NodeName): Promise<string> {
  const directory = await cachedFolder(join(cache, 'etcd3', release), async (scratch) => {
    const install = ['install', '--ignore-scripts', '--no-audit', '--prefix', scratch, `etcd3@${release}`]
    await mustRun('npm', install, { timeoutMs: 300_000 })
    return join(scratch, 'node_modules')
  })
  const { container } = labHost(host)
  await mustRun('docker', ['cp', directory, `${container}:/var/tmp/node_modules`])
  await installNode(host)
  return 'NODE_PATH=/var/tmp/node_modules node'
}
