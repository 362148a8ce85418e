import { expect, onTestFinished, test } from 'vitest'

import type { DiagnosisJson } from '#features/diagnose/model.ts'
import type { UnmanagedKind } from '../../found/found.ts'
import { installKubelet } from '../../found/kubelet/install.ts'
import { installRelease, startUnit, writeFiles } from '../../found/on-hosts.ts'
import { untilAnswering } from '../../found/until-answering.ts'
import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { unmanagedSite } from '../adoption/found-site.ts'

const url = `http://${labHost('node1').address}`
const manifest = `apiVersion: v1
kind: Pod
metadata:
  name: etcd
  namespace: kube-system
spec:
  containers:
  - command:
    - etcd
    - --name=node1
    - --data-dir=/var/lib/etcd
    - --listen-client-urls=${url}:2379
    - --advertise-client-urls=${url}:2379
    - --listen-peer-urls=${url}:2380
    - --initial-advertise-peer-urls=${url}:2380
    - --initial-cluster=node1=${url}:2380
    image: registry.k8s.io/etcd:${usualRelease}-0
    name: etcd
    volumeMounts:
    - mountPath: /var/lib/etcd
`

/** Like the Pod of kubeadm, whose build would take minutes. */
const staticPod: UnmanagedKind = {
  async build() {
    await installRelease('node1', usualRelease, '/var/lib/containerd/images/etcd/usr/local/bin')
    await installKubelet('node1')
    await writeFiles('node1', { '/etc/kubernetes/manifests/etcd.yaml': manifest })
    await startUnit('node1', 'kubelet')
    const cluster = { endpoints: [`${url}:2379`] }
    await untilAnswering(cluster)
    return cluster
  },
}

test('diagnose reads the earlier containers and compressed logs of a Pod, and tells a crash from a stop', async () => {
  const site = await unmanagedSite(staticPod, ['node1'])
  onTestFinished(() => labReset(['node1']).then(() => site.remove()))
  const { run: adopted } = await site.look()
  expect(adopted.code, adopted.stdout).toBe(0)
  for (const signal of ['KILL', 'TERM']) {
    const end = `kill -${signal} $(pidof etcd); while systemctl is-active -q 'cri-containerd-*.scope'; do sleep 0.2; done`
    await hostOutput('node1', `systemctl stop kubelet; sleep 3; ${end}; systemctl start kubelet`)
    await untilAnswering(site.found)
  }
  await hostOutput('node1', 'cd /var/log/pods/*/etcd && gzip <0.log >0.log.20260301-030000.gz && : >0.log')

  const run = await site.run('diagnose')
  expect(run.code, run.stdout + run.stderr).toBe(4)
  const { findings, timeline } = JSON.parse(run.stdout) as DiagnosisJson
  expect(findings).toContainEqual(expect.objectContaining({ code: 'member-crashed', hosts: ['node1'], occurrences: 1 }))
  expect(timeline.filter(({ kind }) => kind === 'leader')).toHaveLength(3)

  const startsSince = async (since: string): Promise<number> => {
    const { code, stdout, stderr } = await site.run('logs', '--since', since)
    expect(code, stdout + stderr).toBe(0)
    return stdout.split('starting an etcd server').length - 1
  }
  expect([await startsSince('1h30m'), await startsSince('2s')]).toEqual([3, 0])
})
