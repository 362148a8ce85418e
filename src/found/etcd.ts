import { isAbsolute, join, normalize } from 'node:path/posix'

import { readCertificates, type Certificate } from '#pki/certificate.ts'
import type { UnmanagedProcess } from './processes.ts'
import { resolveProcessSettings, type UnmanagedSettings } from './settings.ts'

/** A running etcd that etcd-deploy has not set up, with its settings. */
export interface UnmanagedEtcd extends Omit<UnmanagedProcess, 'certificates'> {
  settings: UnmanagedSettings
  /**
   * The absolute path of its data directory, from its settings. It has no `root` prefix, even if etcd runs in a
   * container.
   */
  dataDir: string
  /** Undefined if its log is in the data directory. */
  walDir: string | undefined
  certificates: readonly CertificateFile[]
  /** The names of the containers of its static Pod. */
  containers?: readonly string[]
  /** The `resources.limits` of its static Pod, such as `memory`. */
  podLimits?: Readonly<Record<string, string>>
  /** If the host has no etcdctl: why a temporary one could not be installed there. */
  lendingError?: string
}

export interface CertificateFile {
  path: string
  /** The first one is the certificate itself, if the file is no bundle of CAs. */
  chain: readonly Certificate[]
}

/** Derives the settings, directories and certificates of an etcd from the raw facts about its process. */
export async function resolveUnmanagedEtcd(process: UnmanagedProcess): Promise<UnmanagedEtcd> {
  const { 'wal-dir': walSetting, ...others } = await resolveProcessSettings(process)
  const { 'data-dir': data = `${others['name'] ?? 'default'}.etcd` } = others
  // Some Ansible roles set `wal-dir` to its default, which counts as not set.
  const wal =
    walSetting === undefined || absolute(process, walSetting) === absolute(process, `${data}/member/wal`)
      ? undefined
      : walSetting
  const settings = wal === undefined ? others : { ...others, 'wal-dir': wal }
  const containers = process.starter.kind === 'manifest' ? await containersIn(process.pod ?? '') : []
  const limits = Object.entries(containers[0]?.resources?.limits ?? {})
  return {
    ...process,
    settings,
    // `data` is the data directory if the host has it at the same path. The script on the host cannot find it for a
    // process that it may not read in /proc (`isHidden`), so take it from the settings then.
    data: process.isHidden === true ? absolute(process, data) : process.data,
    containers: containers.map((each) => String(each?.name)),
    podLimits: Object.fromEntries(limits.map(([resource, limit]) => [resource, String(limit)])),
    dataDir: absolute(process, data),
    walDir: wal === undefined ? undefined : absolute(process, wal),
    certificates: process.certificates.flatMap(({ path, text }) => {
      const chain = certificatesIn(text)
      return chain.length === 0 ? [] : [{ path, chain }]
    }),
  }
}

type Container = { name?: unknown; resources?: { limits?: object | null } | null } | null

async function containersIn(manifest: string): Promise<Container[]> {
  const { parseDocument } = await import('yaml')
  const pod = parseDocument(manifest).toJS() as { spec?: { containers?: unknown } } | null
  const containers = pod?.spec?.containers
  return Array.isArray(containers) ? (containers as Container[]) : []
}

/** etcd takes relative paths from its working directory. */
function absolute({ cwd }: Pick<UnmanagedProcess, 'cwd'>, path: string): string {
  return normalize(isAbsolute(path) ? path : join(cwd, path)).replace(/(?<=.)\/+$/, '')
}

function certificatesIn(text: string): Certificate[] {
  try {
    return readCertificates(text)
  } catch {
    return []
  }
}

/**
 * Returns the host's path of the file that this setting names. For an etcd in a container, that path begins with the
 * container's root, unless the host has the file at the same path.
 */
export function fileOf(
  etcd: Pick<UnmanagedEtcd, 'settings' | 'cwd' | 'root' | 'certificates' | 'keys'>,
  flag: string,
): string | undefined {
  const path = etcd.settings[flag]
  if (path === undefined) return undefined
  const pathInProcess = absolute(etcd, path)
  const hostPaths = new Set([...etcd.certificates.map((each) => each.path), ...etcd.keys])
  return hostPaths.has(pathInProcess) ? pathInProcess : etcd.root + pathInProcess
}

export function certificateAt(
  etcd: Pick<UnmanagedEtcd, 'certificates'>,
  path: string | undefined,
): CertificateFile | undefined {
  return etcd.certificates.find((file) => file.path === path)
}
