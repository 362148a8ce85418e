import { join } from 'node:path'

import type { NodeName } from '../../lab/lab.ts'
import { copyFiles } from '../on-hosts.ts'

/** Installs kubelet.sh as the unit kubelet.service, without starting it. */
export async function installKubelet(host: NodeName): Promise<void> {
  const source = (name: string): string => join(import.meta.dirname, name)
  const scripts = ['kubelet.sh', 'container.sh'].map((name) => [`/opt/kubelet/${name}`, source(name)])
  await copyFiles(host, Object.fromEntries(scripts), '755')
  await copyFiles(host, { '/lib/systemd/system/kubelet.service': source('kubelet.service') })
}
