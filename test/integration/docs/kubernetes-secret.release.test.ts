import { X509Certificate } from 'node:crypto'

import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'

import example from '../../../docs/examples/kubernetes/inventory.ts'
import { read } from '../../docs/pages.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { installEtcdctl, members, startOn } from '../clients/programs.ts'
import {
  askApiserver,
  canGetApiserver,
  installKubectl,
  startApiserver,
  startControllers,
} from '../support/kube-apiserver.ts'
import { eventText, expectDone, notesOf, problemText } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { openSiteStore, loadClientTls } from '../support/store.ts'

let site: Site
let etcdctl: string

// The lab has no kubelet. So a rollout succeeds without replicas, and fails with one.
describe.runIf(canGetApiserver)('the example that keeps a Secret renewed', { timeout: 600_000 }, () => {
  beforeAll(async () => {
    await labReset([...members, 'node4'])
    const tls = JSON.stringify(example.tls).replace('10.0.1.1', labHost('node4').address)
    site = await newSite({ nodes: members, tls: JSON.parse(tls) })
    etcdctl = await installEtcdctl('node4', site.inventory.version)
    await startKubernetes()
    const script = '/usr/local/sbin/update-secret.sh'
    await hostOutput('node4', `cat >${script}; chmod 755 ${script}`, read('docs/examples/kubernetes/update-secret.sh'))
  }, 900_000)

  afterAll(async () => {
    site.remove()
    await labReset(['node4'])
  })

  test('up creates the Secret, and succeeds once the workload exists', async () => {
    expect(problemText(await site.run('up'))).toContain('"apisix" not found')
    await expectWorkingSecret()
    await kubectl('create deployment apisix --image apisix --replicas 0')
    await expectDone(site.run('up'))
  })

  test('up restarts no Pod if nothing has changed', async () => {
    const before = await restartedAt()
    await expectDone(site.run('up'))
    expect(await restartedAt()).toBe(before)
  })

  test('a renewal updates a Secret from certs export too, and restarts the Pods', async () => {
    const args = ['certs', 'export', 'apisix', '--format', 'secret', '-i', site.file]
    const exported = await runEtcdDeploy(args, { timeoutMs: 60_000, env: site.env })
    await kubectl('delete secret etcd-client-apisix')
    // The command of docs/certificates.md.
    await kubectl('apply --server-side -f -', exported.stdout)
    await expectWorkingSecret()
    await kubectl('delete secret etcd-client-apisix')
    await kubectl('apply -f -', exported.stdout)
    const [before, restarted] = [await readSecret(), await restartedAt()]
    expect(before.annotations).toBeDefined()

    await expectDone(site.run('rotate-certs'))
    await expectWorkingSecret()
    expect((await readSecret()).cert).not.toBe(before.cert)
    expect(await restartedAt()).not.toBe(restarted)
  })

  test('a CA rotation pauses while the new Pods do not start, and needs no pause otherwise', async () => {
    await kubectl(`patch deployment apisix -p '{"spec":{"replicas":1,"progressDeadlineSeconds":5}}'`)
    const paused = await site.run(['rotate-certs', '--ca', '--no-snapshot', '--yes'], { timeoutMs: 250_000 })
    expect(eventText(paused)).toContain('exceeded its progress deadline')
    expect(notesOf(paused)).toContain('the rotation pauses')
    expect((await openSiteStore(site)).trusted).toEqual([1, 2])

    await kubectl(`patch deployment apisix -p '{"spec":{"replicas":0,"progressDeadlineSeconds":600}}'`)
    await expectDone(site.run(['rotate-certs', '--ca', '--continue'], { timeoutMs: 300_000 }))
    expect((await openSiteStore(site)).trusted).toEqual([2])
    await expectWorkingSecret()
  })
})

/** Kubernetes has an etcd of its own, as usual for a client in a Pod. */
async function startKubernetes(): Promise<void> {
  await hostOutput('node4', "cd /var/tmp; tar -xzf etcd.tar.gz --strip-components=1 --wildcards '*/etcd'")
  await startOn('node4', 'kube-store', 'exec /var/tmp/etcd --data-dir /var/tmp/kube-store')
  await startApiserver('node4', '--etcd-servers http://127.0.0.1:2379')
  await installKubectl('node4')
  const recording = '#!/bin/sh\necho "$@" >>/run/kubectl-arguments\nexec /var/tmp/kubectl "$@"\n'
  await hostOutput('node4', 'cd /usr/local/bin; mv kubectl /var/tmp/; cat >kubectl; chmod 755 kubectl', recording)
  const status = async () => (await askApiserver('node4', 'GET', '/readyz')).status
  await vi.waitUntil(async () => (await status()) === 200, { timeout: 180_000, interval: 2000 })
  await startControllers('node4')
  await kubectl('create namespace gateway')
}

async function expectWorkingSecret(): Promise<void> {
  const [{ annotations, ...files }, issued] = [await readSecret(), await loadClientTls(site, 'apisix')]
  expect(new X509Certificate(files.cert).serialNumber).toBe(new X509Certificate(issued.cert).serialNumber)
  expect(files.ca).toBe(issued.ca)
  for (const [name, text] of Object.entries(files)) await hostOutput('node4', `cat >/run/pod.${name}`, text)
  const login = `--endpoints https://${labHost('node1').address}:2379 --cacert /run/pod.ca --cert /run/pod.cert --key /run/pod.key`
  expect(await hostOutput('node4', `${etcdctl} ${login} put /apisix/a 1`)).toContain('OK')

  expect(annotations).toBeUndefined()
  const args = await hostOutput('node4', 'cat /run/kubectl-arguments')
  expect(args).toContain('create secret')
  expect(args).not.toContain('PRIVATE KEY')
  expect(args).not.toContain(btoa(files.key).slice(0, 60))
}

async function readSecret(): Promise<{ ca: string; cert: string; key: string; annotations: unknown }> {
  const { data, metadata } = JSON.parse(await kubectl('get secret etcd-client-apisix -o json'))
  return {
    ca: atob(data['ca.crt']),
    cert: atob(data['tls.crt']),
    key: atob(data['tls.key']),
    annotations: metadata.annotations,
  }
}

function restartedAt(): Promise<string> {
  return kubectl("get deployment apisix -o 'jsonpath={.spec.template.metadata.annotations}'")
}

function kubectl(args: string, input?: string): Promise<string> {
  return hostOutput('node4', `kubectl --kubeconfig /etc/kubernetes/admin.conf -n gateway ${args}`, input)
}
