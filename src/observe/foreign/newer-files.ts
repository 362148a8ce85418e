import { layoutOf } from '#deployed/layout.ts'
import { thisWriter, writerOf, type WriterVersion } from '#deployed/service/written-by.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from '../state.ts'

/** The hosts whose files were written by a newer etcd-deploy than this one. */
export function newerFiles(cluster: Cluster, observed: ObservedState): { host: NodeName; writer: WriterVersion }[] {
  const { env } = layoutOf(cluster)
  return reachedHosts(observed).flatMap(([host, hostState]) => {
    const writer = writerOf(hostState.files.get(env)?.text ?? '')
    return writer !== undefined && writer.revision > thisWriter.revision ? [{ host, writer }] : []
  })
}

/** Two builds can have the same version number, so the text includes the revision. */
export function newerText(writers: readonly WriterVersion[]): string {
  const newer = [...new Set(writers.map((writer) => nameOf(writer)))].join(' and ')
  return `a newer etcd-deploy wrote the files on the host: ${newer}; this is ${nameOf(thisWriter)}`
}

function nameOf({ version, revision }: WriterVersion): string {
  return `${version} (revision ${revision})`
}
