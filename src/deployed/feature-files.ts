import { featuresAs } from '#base/feature-list.ts'
import type { Cluster, HostCluster, Node, SecretSource } from '#inventory/model.ts'

/**
 * The files that an optional feature, such as backups, puts on the hosts of members. `list` decides both which files
 * are read from a host (by the script called the probe) and which files the host must have.
 */
export interface FeatureFiles {
  /** The name of the step that installs them, and their key in `DesiredMember.featureFiles`. */
  step: string
  /** Names them in the warning if the step fails in an operation. */
  what: string
  /** The warning if a run continues although a secret cannot be read. */
  withoutSecrets: string
  /** Also lists the files that the inventory does not ask for, so that the step can find and remove them. */
  list(cluster: Cluster): FeatureFile[]
  /** The files and directories that may hold secrets, for a cleanup by hand. */
  secretPaths?(cluster: Cluster): string[]
}

/** All of them belong to root. */
export type FeatureFile = TextFile | SecretFile | Link

interface TextFile {
  /** `plan` does not print the text of a script: it is long, and depends only on the version of etcd-deploy. */
  kind: 'text' | 'script'
  path: string
  mode: number
  isDesired: boolean
  text(cluster: HostCluster, node: Node): string
}

/** Only its checksum leaves the host. */
interface SecretFile {
  kind: 'secret'
  path: string
  source: SecretSource
}

/** A symbolic link that a command creates, such as `systemctl enable`. The probe only reads whether it exists. */
interface Link {
  kind: 'link'
  path: string
}

/** The part of a feature's definition that this module reads. */
export interface DeclaresFiles {
  /** The files that the hosts of members get. */
  files?: FeatureFiles
}

export function featureFiles(): readonly FeatureFiles[] {
  return featuresAs<DeclaresFiles>().flatMap(({ files }) => files ?? [])
}

export function pathsOf(files: readonly FeatureFile[], ...kinds: FeatureFile['kind'][]): string[] {
  return files.filter(({ kind }) => kinds.includes(kind)).map(({ path }) => path)
}
