import { isAbsolute, join, normalize } from 'node:path/posix'

import { readCertificates, type Certificate } from '#pki/certificate.ts'
import type { FoundProcess } from './processes.ts'
import { settingsOf, type FoundSettings } from './settings.ts'

/** A running etcd that etcd-deploy has not set up, with its settings. */
export interface FoundEtcd extends Omit<FoundProcess, 'certificates'> {
  settings: FoundSettings
  /** As the host sees it. */
  dataDir: string
  /** Undefined if its log is in the data directory. */
  walDir: string | undefined
  certificates: readonly CertificateFile[]
  /** The names of the containers of its static Pod. */
  containers?: readonly string[]
  /** The `resources.limits` of its static Pod, such as `memory`. */
  podLimits?: Readonly<Record<string, string>>
  /** Why no etcdctl could be lent to a host without one. */
  lendingError?: string
}

export interface CertificateFile {
  path: string
  /** The first one is the certificate itself, if the file is no bundle of CAs. */
  chain: readonly Certificate[]
}

export async function foundEtcd(process: FoundProcess): Promise<FoundEtcd> {
  const { 'wal-dir': named, ...others } = await settingsOf(process)
  const { 'data-dir': data = `${others['name'] ?? 'default'}.etcd` } = others
  // Some roles write the default out.
  const wal =
    named === undefined || absolute(process, named) === absolute(process, `${data}/member/wal`) ? undefined : named
  const settings = wal === undefined ? others : { ...others, 'wal-dir': wal }
  const containers = process.starter.kind === 'manifest' ? await containersIn(process.pod ?? '') : []
  const limits = Object.entries(containers[0]?.resources?.limits ?? {})
  return {
    ...process,
    settings,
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
function absolute({ cwd }: Pick<FoundProcess, 'cwd'>, path: string): string {
  return normalize(isAbsolute(path) ? path : join(cwd, path)).replace(/(?<=.)\/+$/, '')
}

function certificatesIn(text: string): Certificate[] {
  try {
    return readCertificates(text)
  } catch {
    return []
  }
}

/** The file that this setting names, as the host sees it. */
export function fileOf(
  etcd: Pick<FoundEtcd, 'settings' | 'cwd' | 'root' | 'certificates' | 'keys'>,
  flag: string,
): string | undefined {
  const path = etcd.settings[flag]
  if (path === undefined) return undefined
  const inside = absolute(etcd, path)
  const seen = new Set([...etcd.certificates.map((each) => each.path), ...etcd.keys])
  return seen.has(inside) ? inside : etcd.root + inside
}

export function certificateAt(
  etcd: Pick<FoundEtcd, 'certificates'>,
  path: string | undefined,
): CertificateFile | undefined {
  return etcd.certificates.find((file) => file.path === path)
}
