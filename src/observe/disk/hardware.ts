import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import type { NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { ObserveContext } from '../hosts.ts'

export interface Hardware {
  cpus: number
  memoryBytes: number
  /** The load average of five minutes. */
  load: number
  /** A cgroup limits the writes of the member or of the whole host. */
  isLimited: boolean
  wal: FileSystem
  data: FileSystem
}

export interface FileSystem {
  type: string
  mount: string
  freeBytes: number
  rotates: boolean
}

export async function readHardware(
  { cluster, connections, signal }: ObserveContext,
  host: NodeName,
): Promise<Hardware> {
  const { data, wal = data } = clusterOn(cluster, host).paths
  const what = 'read the hardware'
  const script = { text, args: [cluster.service.name, wal, data] }
  const { code, stdout, stderr } = await runScript(hostOf(connections, host), script, {
    what,
    signal,
    timeoutMs: 15_000,
  })
  if (code === 0) return parseHardware(stdout)
  const next = `check the file system: ${suggest`exec --sudo --on ${host} -- df ${data}`}`
  throw new DeployError({ host, message: 'its hardware cannot be read', tried: what, answered: stderr, next })
}

const text = shellFile(import.meta.url, './hardware.sh')

function parseHardware(output: string): Hardware {
  const lines = output.split('\n').map((line) => line.split(' '))
  const words = (key: string): string[] => lines.find(([first]) => first === key)?.slice(1) ?? []
  const fileSystem = (key: string): FileSystem => {
    const [freeKiB, type = '', rotates, ...mount] = words(key)
    return { type, mount: mount.join(' '), freeBytes: Number(freeKiB) * 1024, rotates: rotates === '1' }
  }
  return {
    cpus: Number(words('cpus')[0]),
    memoryBytes: Number(words('memory')[0]) * 1024,
    load: Number(words('load')[0]),
    isLimited: words('limited').length > 0,
    wal: fileSystem('wal'),
    data: fileSystem('data'),
  }
}
