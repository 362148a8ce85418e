import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import type { Emit } from '#engine/events.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import type { Connection } from '#host/host.ts'
import { resolveUnmanagedEtcd, type UnmanagedEtcd } from './etcd.ts'
import { readProcesses } from './processes.ts'

export interface Searching {
  connections: ReadonlyMap<string, Connection>
  signal: AbortSignal
  emit: Emit
}

/** Finds every running etcd on a host, and leaves no file there. `folder` is also searched for client certificates. */
export async function searchEtcd(
  { connections, signal }: Searching,
  name: string,
  folder = '',
): Promise<UnmanagedEtcd[]> {
  const host = hostOf(connections, name)
  const options = { what: 'look for etcd', signal, timeoutMs: 30_000 }
  const { code, stdout, stderr } = await runScript(host, { text: findEtcd, args: [folder] }, options)
  if (code !== 0)
    throw new DeployError({
      host: name,
      message: 'the processes of the host could not be read',
      tried: options.what,
      answered: stderr,
    })
  return Promise.all(readProcesses(stdout).map(resolveUnmanagedEtcd))
}

const findEtcd = shellFile(import.meta.url, './find-etcd.sh')
