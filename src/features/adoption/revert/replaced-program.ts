import { refusedError, type DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import type { NodeName } from '#inventory/model.ts'
import type { Session } from '#session/session.ts'
import type { Adopted } from '../adopted.ts'

/** A later run of the previous tool may have installed another release, which would then open the data. */
export async function replacedProgram(
  { connections, signal }: Session,
  host: NodeName,
  adopted: Adopted | undefined,
): Promise<DeployError[]> {
  if (adopted?.executable === undefined) return []
  const { executable, version } = adopted
  const script = { text: readRelease, args: [executable] }
  const options = { what: 'read the release of the previous etcd', signal, timeoutMs: 30_000 }
  const output = (await runScript(hostOf(connections, host), script, options)).stdout
  // Accept output without a version: on arm64, etcd before 3.5 prints none unless ETCD_UNSUPPORTED_ARCH is set.
  const match = /^(?:etcd Version: (\S+)|missing)$/m.exec(output)
  if (match === null || match[1] === version) return []
  return [
    refusedError({
      host,
      message: `its previous program ${executable} is ${match[1] === undefined ? 'missing' : `etcd ${match[1]} now`}, and the member runs ${version}`,
      next: `install etcd ${version} at this path on ${host}, then run the same command again`,
    }),
  ]
}

const readRelease = shellFile(import.meta.url, './read-release.sh')
