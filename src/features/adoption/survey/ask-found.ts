import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import { asMember } from '#found/as-member.ts'
import type { FoundEtcd } from '#found/etcd.ts'
import type { Connection } from '#host/host.ts'

/** The lines of ask-found.sh, by their first word. */
export type Answers = ReadonlyMap<string, string>

/** Asks a found etcd with the etcdctl of its host. Without one, there are no answers. */
export async function askFound(connection: Connection, etcd: FoundEtcd, signal: AbortSignal): Promise<Answers> {
  if (etcd.etcdctl === undefined) return new Map()
  const host = hostOf(new Map([['', connection]]), '')
  const mayHaveV2 = etcd.version !== '' && !atLeast(etcd.version, '3.6.0')
  const folders = [etcd.dataDir, etcd.walDir ?? `${etcd.dataDir}/member/wal`].map((path) => etcd.root + path)
  const args = [...foundAccess(etcd), ...(mayHaveV2 ? folders : [])]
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

/** The arguments of use-member.sh for an etcd of which there is no inventory yet. */
export function foundAccess(etcd: FoundEtcd): string[] {
  const { pid, access } = asMember(etcd, new Date())
  const lines = [access.url, pid, access.etcdctl, access.url, access.ca, access.cert, access.key]
  return ['etcd-deploy-none', '', '', '', '', lines.join('\n')]
}

const script = shellFile(import.meta.url, './ask-found.sh')
