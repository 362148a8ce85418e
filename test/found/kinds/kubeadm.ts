import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import { LabError, mustRun } from '../../lab/process.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import type { ClientFiles, UnmanagedKind } from '../found.ts'
import { kubeadmProgram, version as kubernetes } from '../kubeadm-program.ts'
import { installKubelet } from '../kubelet/install.ts'
import { installRelease, printed, startUnit, writeFiles } from '../on-hosts.ts'
import { untilAnswering } from '../until-answering.ts'
import { untilDone } from '../until-done.ts'

const etcd = usualRelease
const image = '/var/lib/containerd/images/etcd'
const pki = '/etc/kubernetes/pki'

/**
 * The static Pods of `kubeadm init` and `kubeadm join --control-plane`, with kubeadm's own certificates and manifests. There is no
 * kube-apiserver, so the members join with the calls that kubeadm makes.
 */
export const kubeadm: UnmanagedKind = {
  async build(hosts) {
    const [first, ...others] = hosts
    if (first === undefined) throw new LabError('kubeadm needs a host')
    const program = await kubeadmProgram()
    await Promise.all(hosts.map((host) => install(host, program)))
    await writeMembersFiles(first, [first])
    const tls = await clientFiles(first)
    await startUnit(first, 'kubelet')
    await untilAnswering({ endpoints: [clientUrl(first)], tls })
    const shared = await hostOutput(first, `tar -C ${pki} -c ${sharedFiles.join(' ')} | base64`)
    const members = [first]
    for (const host of others) {
      members.push(host)
      await hostOutput(host, `mkdir -p ${pki} && base64 -d | tar -C ${pki} -x`, shared)
      await writeMembersFiles(host, members)
      const added = await untilDone(async () =>
        etcdctl(first, `member add ${host} --learner --peer-urls=${peerUrl(host)}`),
      )
      await startUnit(host, 'kubelet')
      const id = /^Member +(\w+) added/.exec(added)?.[1]
      await untilDone(async () => etcdctl(first, `member promote ${id}`))
    }
    const cluster = { endpoints: hosts.map(clientUrl), tls }
    await untilAnswering(cluster)
    return {
      ...cluster,
      later: {
        // Empties /var/lib/etcd also when another unit uses it. `--skip-phases=remove-etcd-member` keeps the data.
        'kubeadm reset': async (host) => printed(host, 'kubeadm reset --force'),
        'kubeadm init phase etcd local': async (host) =>
          printed(host, 'kubeadm init phase etcd local --config /root/kubeadm.yaml'),
      },
    }
  },
}

async function install(host: NodeName, program: string): Promise<void> {
  await mustRun('docker', ['cp', program, `${labHost(host).container}:/usr/bin/kubeadm`])
  await installRelease(host, etcd, `${image}/usr/local/bin`)
  await installKubelet(host)
}

/** Writes certificates and manifests. */
async function writeMembersFiles(host: NodeName, members: readonly NodeName[]): Promise<void> {
  await writeFiles(host, { '/root/kubeadm.yaml': configuration(host, members) })
  const phases = ['certs all', 'control-plane apiserver', 'etcd local']
  for (const phase of phases) await hostOutput(host, `kubeadm init phase ${phase} --config /root/kubeadm.yaml`)
}

function configuration(host: NodeName, members: readonly NodeName[]): string {
  const joins = members.length > 1
  const initialCluster = members.map((member) => `${member}=${peerUrl(member)}`).join(',')
  return `apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: { advertiseAddress: ${labHost(host).address} }
nodeRegistration: { name: ${host}, criSocket: 'unix:///run/containerd/containerd.sock' }
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v${kubernetes}
etcd:
  local:
    imageTag: ${etcd}-0
    extraArgs:
      - { name: initial-cluster, value: '${initialCluster}' }
${joins ? '      - { name: initial-cluster-state, value: existing }\n' : ''}`
}

/** What kubeadm copies to each further control-plane host. */
const sharedFiles = ['ca', 'front-proxy-ca', 'etcd/ca']
  .flatMap((name) => [`${name}.crt`, `${name}.key`])
  .concat('sa.key', 'sa.pub')

async function clientFiles(host: NodeName): Promise<ClientFiles> {
  const folder = mkdtempSync(join(tmpdir(), 'found-kubeadm-'))
  const copy = async (name: string): Promise<string> => {
    const path = join(folder, name)
    writeFileSync(path, await hostOutput(host, `cat ${pki}/etcd/${name}`), { mode: 0o600 })
    return path
  }
  return {
    ca: await copy('ca.crt'),
    cert: await copy('healthcheck-client.crt'),
    key: await copy('healthcheck-client.key'),
  }
}

/** The host has no etcdctl of its own. */
async function etcdctl(host: NodeName, command: string): Promise<string> {
  const identity = `--cacert ${pki}/etcd/ca.crt --cert ${pki}/etcd/server.crt --key ${pki}/etcd/server.key`
  return hostOutput(host, `${image}/usr/local/bin/etcdctl --endpoints https://127.0.0.1:2379 ${identity} ${command}`)
}

function clientUrl(host: NodeName): string {
  return `https://${labHost(host).address}:2379`
}

function peerUrl(host: NodeName): string {
  return `https://${labHost(host).address}:2380`
}
