import { join } from 'node:path'

import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { copyPackages } from '../debian-packages.ts'
import { copyFiles, installRelease, writeFiles } from '../on-hosts.ts'

const runtime = '/usr/local/sbin/lab-runtime'

/** Starts a Docker engine on the host, with an image of this etcd release. The release must be linked statically, as official ones are. */
export async function installDocker(host: NodeName, version: string): Promise<string> {
  const image = `quay.io/coreos/etcd:v${version}`
  const packages = await copyPackages(host, ['docker.io', 'containerd', 'runc', 'tini', 'crun', 'libyajl2'])
  await copyFiles(host, { [runtime]: join(import.meta.dirname, 'runtime.sh') }, '755')
  const settings = { runtimes: { lab: { path: runtime } }, 'default-runtime': 'lab', iptables: false, bridge: 'none' }
  await writeFiles(host, { '/etc/docker/daemon.json': JSON.stringify(settings) })
  await hostOutput(host, `dpkg -i ${packages.join(' ')}`)
  const folder = '/var/tmp/image'
  await installRelease(host, version, `${folder}/usr/local/bin`)
  await hostOutput(host, `tar -C ${folder} -c . | docker import - ${image} && rm -r ${folder}`)
  return image
}
