import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { ProbeOutput } from '#engine/playbook.ts'
import { reportedVersion } from '#etcd/releases/reported-version.ts'
import { minorSeries } from '#etcd/releases/versions.ts'
import type { HostCluster } from '#inventory/model.ts'
import type { ParsedProbe } from '#observe/probe/parsed.ts'

declare module '../../observe/state.ts' {
  interface ReachedHost {
    upgrade?: ObservedUpgrade | undefined
  }
}

/** Facts about a host that are read only during a change of etcd's version. */
export interface ObservedUpgrade {
  /** The last index in the newest snapshot of the raft log: at its start, a member reads no entries before it. */
  snapshotIndex: bigint
  /** The first keys, users and roles of the v2 API in that snapshot. Read only for an upgrade to 3.6. */
  v2Content?: readonly string[]
  /** The release whose binaries are on the host, but not installed yet; `partly` if the upload is incomplete. */
  waiting: string | undefined
  /** The version that the installed binary prints. */
  installed: string | undefined
  /** The free disk space for new binaries or for the previous ones, whichever is smaller. */
  freeKiB: number
}

/** The script that reads `ObservedUpgrade` on a host. `nextDir` is where new binaries wait until they are installed. */
export function upgradeProbe(cluster: HostCluster): ParsedProbe {
  const { etcd, nextDir, stateDir } = layoutOf(cluster)
  const readsV2 = minorSeries(cluster.version) === '3.6' ? 'yes' : ''
  return {
    name: 'upgrade',
    script: { text: probe, args: [cluster.paths.data, nextDir, etcd, stateDir, readsV2] },
    parse: (output) => ({ upgrade: readUpgrade(output) }),
  }
}

/**
 * Parses the script's lines, which have the form `NAME VALUE`. A snapshot's file is named `TERM-INDEX.snap`, in hex.
 */
export function readUpgrade(output: ProbeOutput): ObservedUpgrade {
  const words = output.stdout.split('\n').map((line) => line.split(' '))
  const valuesOf = (name: string): string[] => words.flatMap(([word, value = '']) => (word === name ? [value] : []))
  const index = /^[0-9a-f]{16}-([0-9a-f]{16})\.snap$/.exec(valuesOf('snapshot')[0] ?? '')?.[1]
  return {
    snapshotIndex: BigInt(`0x${index ?? '0'}`),
    ...(valuesOf('v2').length > 0 && { v2Content: valuesOf('v2') }),
    waiting: valuesOf('waiting')[0],
    installed: reportedVersion(valuesOf('installed')[0]),
    freeKiB: Math.min(...valuesOf('free').slice(0, 10).map(Number)),
  }
}

const probe = shellFile(import.meta.url, './probe.sh')
