import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import { asMember } from '#found/as-member.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import type { Connection } from '#host/host.ts'

/** The lines of ask-found.sh, by their first word, such as `members`, `status` or `trouble` (an error message). */
export type Answers = ReadonlyMap<string, string>

/**
 * Asks an etcd that another tool has set up for its members, its status and more, with the etcdctl of its host. If the
 * host has no etcdctl, there are no answers.
 */
export async function askUnmanagedEtcd(
  connection: Connection,
  etcd: UnmanagedEtcd,
  signal: AbortSignal,
): Promise<Answers> {
  if (etcd.etcdctl === undefined) return new Map()
  // `hostOf` throws if the connection has failed. It takes connections by node name, and there is no name yet.
  const host = hostOf(new Map([['', connection]]), '')
  const mayHaveV2 = etcd.version !== '' && !atLeast(etcd.version, '3.6.0')
  // Given these directories, the script also looks for keys of the v2 API. `root` is the path of a container's files.
  const folders = [etcd.dataDir, etcd.walDir ?? `${etcd.dataDir}/member/wal`].map((path) => etcd.root + path)
  const args = [...unmanagedAccessArgs(etcd), ...(mayHaveV2 ? folders : [])]
  const output = await runScript(host, { text: script, args }, { what: 'ask etcd', signal, timeoutMs: 60_000 }).then(
    ({ stdout }) => stdout,
    (error: unknown) => {
      if (signal.aborted || !(error instanceof DeployError)) throw error
      return `trouble ${error.message}`
    },
  )
  return new Map(
    output.split('\n').flatMap((line): [string, string][] => {
      const end = line.indexOf(' ')
      return end === -1 ? [] : [[line.slice(0, end), line.slice(end + 1)]]
    }),
  )
}

/**
 * Returns the arguments of use-member.sh, which lets a script reach the member of its host, for an etcd that has no
 * inventory yet. The first five name our unit, etcdctl and TLS files. None exists here, so the script falls back to the
 * lines of the last argument, which describe the running process.
 */
export function unmanagedAccessArgs(etcd: UnmanagedEtcd): string[] {
  const { pid, access } = asMember(etcd, new Date())
  const lines = [access.url, pid, access.etcdctl, access.url, access.ca, access.cert, access.key]
  return ['etcd-deploy-none', '', '', '', '', lines.join('\n')]
}

const script = shellFile(import.meta.url, './ask-found.sh')
