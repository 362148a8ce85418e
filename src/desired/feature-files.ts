import type { Secret } from '#base/secret.ts'
import { featureFiles } from '#deployed/feature-files.ts'
import type { HostCluster, Node } from '#inventory/model.ts'
import { bytesContent, textFile, type DesiredFile } from './file.ts'

/** Omits secrets that the run has not read, so that the host keeps its current ones. */
export function desiredFeatureFiles(
  cluster: HostCluster,
  node: Node,
  secrets: ReadonlyMap<string, Secret>,
): Record<string, DesiredFile[]> {
  const entries = featureFiles().map((files) => {
    const desired = files.list(cluster).flatMap((file): DesiredFile[] => {
      if (file.kind === 'secret') return secretFile(file.path, secrets.get(file.path))
      if (file.kind === 'link' || !file.isDesired) return []
      const text = textFile(file.path, file.text(cluster, node), { mode: file.mode, ...root })
      return [file.kind === 'script' ? { ...text, shows: 'binary' } : text]
    })
    return [files.step, desired] as const
  })
  return Object.fromEntries(entries)
}

const root = { owner: 'root', group: 'root' }

function secretFile(path: string, secret: Secret | undefined): DesiredFile[] {
  if (secret === undefined) return []
  // Secrets are read without the newline at their end, but OpenSSH accepts no key without it.
  const content = bytesContent(Buffer.from(`${secret.reveal()}\n`))
  return [{ path, mode: 0o600, ...root, shows: 'secret', content }]
}
