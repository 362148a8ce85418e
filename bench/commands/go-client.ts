import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import { goClientCommand } from '../../test/go-client/client.ts'
import { hostOutput, labHost } from '../../test/lab/lab.ts'
import { mustRun } from '../../test/lab/process.ts'
import type { Stopwatch } from './stopwatch.ts'

/** Returns a function that runs etcd's Go client against the first member, with the certificate of its admin. */
export async function goClient(
  { trial }: Stopwatch,
  flags: Record<string, string | number>,
): Promise<() => Promise<unknown>> {
  const copy = async (name: string): Promise<string> => {
    const file = join(trial.folder, `go-${name}`)
    await writeFile(file, await hostOutput('node1', `cat /etc/etcd-admin/${name}`), { mode: 0o600 })
    return file
  }
  const tls = { ca: await copy('ca.crt'), cert: await copy('admin.crt'), key: await copy('admin.key') }
  const endpoints = `https://${labHost('node1').address}:2379`
  const [program, ...args] = await goClientCommand({ endpoints, ...tls, ...flags })
  return () => mustRun(program, args)
}
