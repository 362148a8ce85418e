import { layoutOf } from '#deployed/layout.ts'
import { thisWriter, writerOf, type Writer } from '#deployed/service/written-by.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from '../state.ts'

/** The hosts whose files were written by a newer etcd-deploy than this one. */
export function newerFiles(cluster: Cluster, observed: ObservedState): { host: NodeName; writer: Writer }[] {
  const { env } = layoutOf(cluster)
  return reachedHosts(observed).flatMap(([host, on]) => {
    const writer = writerOf(on.files.get(env)?.text ?? '')
    return writer !== undefined && writer.revision > thisWriter.revision ? [{ host, writer }] : []
  })
}

/** Two builds can have the same version number, so the text includes the revision. */
export function newerText(writers: readonly Writer[]): string {
  const newer = [...new Set(writers.map((writer) => nameOf(writer)))].join(' and ')
  return `a newer etcd-deploy wrote the files on the host: ${newer}; this is ${nameOf(thisWriter)}`
}

function nameOf({ version, revision }: Writer): string {
  return `${version} (revision ${revision})`
}
