import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { runScript } from '#engine/run-script.ts'
import type { HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { databaseOf, findAppliedCopy } from '#observe/data/host-file.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { binariesMiB } from '#preflight/disk-space.ts'
import type { Session } from '#session/session.ts'
import { uploadDirectory } from '../on-hosts/directories.ts'
import { kibToRestore } from './amounts.ts'

/** Checks that each host has the disk space for the restored data. The old data is only renamed, so it frees none. */
export async function checkSpace(session: Session, observed: ObservedState, sizeBytes: number): Promise<Problem[]> {
  const lookups = reachedHosts(observed).flatMap(([host, hostState]) =>
    shortages(clusterOn(session.cluster, host), hostState, sizeBytes).map((short) =>
      shortageProblems(session, host, hostState, short),
    ),
  )
  return (await Promise.all(lookups)).flat()
}

interface Shortage {
  path: string
  freeKiB: number
  neededKiB: number
}

export function shortages(
  { paths }: HostCluster,
  { space }: Pick<ReachedHost, 'space'>,
  sizeBytes: number,
): Shortage[] {
  // The space for the binaries is read only if they are missing. They may be on the same file system.
  const binariesKiB = space.has(paths.bin) ? binariesMiB * 1024 : 0
  return [...space]
    .filter(([path]) => path !== paths.bin)
    .map(([path, { freeKiB }]) => {
      // A separate directory for the write-ahead log needs room for its first files only.
      const neededKiB = path === paths.data ? kibToRestore(sizeBytes) + binariesKiB : kibToRestore(0)
      return { path, freeKiB, neededKiB }
    })
    .filter(({ freeKiB, neededKiB }) => freeKiB < neededKiB)
}

async function shortageProblems(
  session: Session,
  host: NodeName,
  hostState: ReachedHost,
  { path, freeKiB, neededKiB }: Shortage,
): Promise<Problem[]> {
  const { cluster, connections, signal } = session
  const script = { text: listUsage, args: [path, cluster.backup?.directory ?? ''] }
  const options = { what: 'see what takes the space', signal, timeoutMs: 60_000 }
  const { stdout } = await runScript(hostOf(connections, host), script, options)
  const usage = [...stdout.matchAll(/^(\d+)\t(.*)$/gm)]
    .map(([, kib, name]) => ({ mib: Math.ceil(Number(kib) / 1024), name }))
    .toSorted((a, b) => b.mib - a.mib)
  // The upload of an interrupted run is used again.
  const uploadedMiB = usage.find(({ name }) => name === uploadDirectory(cluster, host))?.mib ?? 0
  // So is the copy to which `recover` has applied the log: it takes the place of the snapshot.
  const isData = path === clusterOn(cluster, host).paths.data
  const copy = isData ? await findAppliedCopy(session, { host, path: databaseOf(cluster, host) }) : undefined
  if (freeKiB + uploadedMiB * 1024 + (copy?.sizeBytes ?? 0) / 1024 >= neededKiB) return []
  const entries = isData ? hostState.dataEntries : hostState.walEntries
  const renamed = entries.filter((entry) => entry.startsWith('member.')).map((entry) => `${path}/${entry}`)
  const hasBackups = usage.some(({ name }) => name === cluster.backup?.directory)
  return refusalOn(host, {
    code: 'disk-full',
    message: `${Math.floor(freeKiB / 1024)} MiB are free for ${path}; the restore needs ${Math.ceil(neededKiB / 1024)}, as it keeps the old data`,
    tried: `see what takes the space on the file system of ${path}`,
    answered: usage
      .slice(0, 10)
      .map(({ mib, name }) => `${mib} MiB: ${name}`)
      .join('\n'),
    next: [
      ...(renamed.length === 0
        ? []
        : [
            `if the data that earlier commands have renamed is no longer needed: ${suggest`exec --sudo --on ${host} -- rm -r ${renamed}`}`,
          ]),
      ...(hasBackups ? [`move older backups out of ${cluster.backup?.directory}; see ${suggest`backup list`}`] : []),
      'free space or make the disk larger, then run the same command again',
    ],
  })
}

const listUsage = shellFile(import.meta.url, './list-usage.sh')
