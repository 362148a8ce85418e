import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import pLimit from 'p-limit'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import type { KeysDiffJson } from '#features/keys/diff.ts'
import type { KeysLogJson } from '#features/keys/log/text.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { expectSaved, runUnit } from '../support/backups.ts'
import { canGetApiserver, helm, startApiserver, startControllers } from '../support/kube-apiserver.ts'
import { newCluster } from '../support/new-cluster.ts'
import type { Site } from '../support/site.ts'
import {
  ask,
  create,
  define,
  definitionOf,
  definitions,
  pathOf,
  patiently,
  workload,
  type ApiObject,
} from './kubernetes.ts'

describe.runIf(canGetApiserver)('one mistake in Kubernetes is undone', { timeout: 400_000 }, () => {
  /** All that the tests have restored. */
  const restored: Lists = {}
  let site: Site
  let restoredMs = 0

  beforeAll(async () => {
    await labReset(['node2', 'node3', 'node4'])
    site = await newCluster(['node1'], { tls: { mode: 'off' }, backup: { every: '6h', journal: '1m' } })
    await hostOutput('node1', 'systemctl stop etcd-backup.timer etcd-backup-journal.timer')
    await startApiserver('node4', `--etcd-servers http://${labHost('node1').address}:2379 --etcd-compaction-interval 0`)
  }, 900_000)
  afterAll(async () => {
    await labReset(['node4'])
    site.remove()
  })

  async function typed(command: string, ...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await runEtcdDeploy([...command.split(' '), ...args, '-i', site.file], {
      env: site.env,
      timeoutMs: 300_000,
    })
    expect(code, stdout + stderr).toBe(0)
    return stdout + stderr
  }
  async function restore(...args: string[]): Promise<string> {
    const output = await typed('keys restore', ...args, '--yes')
    restoredMs = Date.now()
    return output
  }
  /** Runs the command that `keys log` prints below the last line with this text. */
  async function undo(text: string, ...selection: string[]): Promise<string> {
    const log = await typed('keys log', ...selection)
    expect(log).toContain(text)
    const [, args = ''] = /etcd-deploy keys restore (.*?)( -i .*)?$/m.exec(log.slice(log.lastIndexOf(text))) ?? []
    expect(args).toContain('--until')
    return restore(...args.split(' '))
  }
  /** Expects these objects with their old UIDs. The last test looks again, as a controller may delete them later. */
  async function expectRestored(lists: Lists): Promise<void> {
    await expect.poll(() => readLists(...Object.keys(lists)), patiently).toEqual(lists)
    Object.assign(restored, lists)
  }
  const newest = async (): Promise<number> => (JSON.parse((await site.run(['keys log', '/'])).stdout) as KeysLogJson).to
  async function leaveOnlyJournal(): Promise<void> {
    // A compaction keeps its own revision.
    await hostOutput('node1', 'etcdctl put /later write')
    const revision = await newest()
    expect(await runUnit('node1', 'etcd-backup-journal')).toMatchObject({ result: 'success' })
    await hostOutput('node1', `etcdctl compact ${revision}`)
  }

  test('Kubernetes starts', async () => {
    await expect.poll(() => ask('GET', '/readyz'), patiently).toMatchObject({ status: 200 })
    for (const kind of ['Application', 'Backup']) await define(kind)
    for (const name of ['front', 'back']) await create('/api/v1/namespaces', name)
    await helm('node4', site.folder, 'install', 'shop', writeChart(site.folder), '--namespace', 'front')
    // The garbage collector would learn of later CRDs only after half a minute.
    await startControllers('node4')
    await expect.poll(() => ask('GET', custom('widgets')), patiently).toMatchObject({ status: 200 })
    // Only a garbage collector that watches Widgets ends this deletion.
    await create(custom('widgets', 'default'), 'probe', customFields('Widget'))
    await ask('DELETE', `${custom('widgets', 'default')}/probe?propagationPolicy=Foreground`)
    await expect.poll(() => uidsAt(custom('widgets')), patiently).toEqual({})
    await expectSaved('node1')
    // `keys log` joins deletions that follow each other at once.
    await sleep(15_000)
  })

  test('a Helm release comes back with its UIDs, and a Secret that was deleted later stays deleted', async () => {
    for (const namespace of ['front', 'back']) {
      const owner = await create(custom('widgets', namespace), 'a', customFields('Widget'))
      await create(pathOf(namespace, 'configmaps'), 'of-widget', {}, owner)
    }
    await create(pathOf('back', 'secrets'), 'unrelated')
    await expect.poll(async () => Object.keys(await uidsAt('/api/v1/pods')), patiently).toHaveLength(2)
    const kinds = ['deployments', 'replicasets', 'services', 'configmaps']
    const inBoth = kinds.flatMap((kind) => [pathOf('front', kind), pathOf('back', kind)])
    const before = await readLists(definitions, custom('widgets'), pathOf('front', 'secrets'), ...inBoth)

    await helm('node4', site.folder, 'uninstall', 'shop', '--namespace', 'front')
    await untilDefinitionsAreGone('widgets', 'gadgets')
    await sleep(60_000)
    await ask('DELETE', `${pathOf('back', 'secrets')}/unrelated`)
    expect(await undo('deleted the Helm release front/shop', '/registry/')).toContain('4 ConfigMap')
    expect(await helm('node4', site.folder, 'status', 'shop', '--namespace', 'front')).toContain('STATUS: deployed')
    await expectRestored({ ...before, [pathOf('back', 'secrets')]: {} })
  })

  test('the Leases show the revision of a time', async () => {
    await create(pathOf('default', 'secrets'), 'brief')
    await sleep(3000)
    const at = new Date().toISOString()
    await ask('DELETE', `${pathOf('default', 'secrets')}/brief`)
    const { stdout } = await site.run(['keys diff', '/registry/secrets/default/', '--at', at])
    expect((JSON.parse(stdout) as KeysDiffJson).counts).toMatchObject({ deleted: 1 })
  })

  describe.each(['history', 'journal'])('from the %s', (source) => {
    const useSource = (): Promise<void> => (source === 'journal' ? leaveOnlyJournal() : Promise.resolve())

    test('a restore waits until the garbage collector has deleted all that an owner had', async () => {
      const namespace = `quick-${source}`
      const path = pathOf(namespace, 'configmaps')
      await create('/api/v1/namespaces', namespace)
      const owner = await create(path, 'owner')
      await pLimit(4).map([...Array(400).keys()], (index) => create(path, `owned-${index}`, {}, owner))
      const before = await readLists(path)
      const revision = await newest()
      await useSource()
      await ask('DELETE', `${path}/owner`)
      const output = await restore('--namespace', namespace, '--revision', `${revision}`)
      expect(output).toMatch(new RegExp(`${source}:.*401 keys written`, 's'))
      await expectRestored(before)
    })

    test('the deletion of a CRD is undone from its mark on', async () => {
      for (const namespace of ['front', 'back'])
        await create(custom('backups', namespace), source, customFields('Backup'))
      const before = await readLists(custom('backups'))
      await sleep(10_000)
      await ask('DELETE', `${definitions}/backups.zalan.example`)
      await untilDefinitionsAreGone('backups')
      await useSource()
      const key = '/registry/apiextensions.k8s.io/customresourcedefinitions/backups.zalan.example'
      expect(await undo('deleted CustomResourceDefinition', key, '--exact')).toContain(`${source}:`)
      await expectRestored(before)
    })

    test('a deletion that hangs is cancelled', async () => {
      const namespace = `argocd-${source}`
      await create('/api/v1/namespaces', namespace)
      await create(pathOf(namespace, 'deployments'), 'controller', { spec: workload('controller') })
      for (const name of ['a', 'b', 'c']) {
        const metadata = { name, finalizers: ['zalan.example/resources'] }
        await create(custom('applications', namespace), name, { ...customFields('Application'), metadata })
      }
      const accounts = pathOf(namespace, 'serviceaccounts')
      await expect.poll(() => ask('GET', `${accounts}/default`), patiently).toMatchObject({ status: 200 })
      const before = await readLists(
        '/api/v1/namespaces',
        accounts,
        custom('applications'),
        pathOf(namespace, 'deployments'),
      )
      await ask('DELETE', `/api/v1/namespaces/${namespace}`)
      await expect.poll(() => uidsAt(pathOf(namespace, 'deployments')), patiently).toEqual({})
      await useSource()
      expect(await restore('--namespace', namespace)).toMatch(
        new RegExp(`${source}:.*cancel the deletion of 4 keys`, 's'),
      )
      await expectRestored(before)
    })
  })

  test('a deletion in the foreground that waits for a Pod is cancelled', async () => {
    const [path, { selector, template }] = [pathOf('default', 'deployments'), workload('slow')]
    await create('/api/v1/nodes', 'worker')
    await create(path, 'slow', {
      spec: { selector, template: { ...template, spec: { ...template.spec, nodeName: 'worker' } } },
    })
    await expect.poll(async () => Object.keys(await uidsAt(pathOf('default', 'pods'))), patiently).toHaveLength(1)
    const before = await readLists(path, pathOf('default', 'replicasets'))
    await ask('DELETE', `${path}/slow?propagationPolicy=Foreground`)
    await expect.poll(async () => Object.values(await uidsAt(pathOf('default', 'pods'))), patiently).toEqual(['marked'])
    expect(await undo('deleted Deployment default/slow')).toContain('cancel the deletion of 2 keys')
    await expectRestored(before)
  })

  test('a Node comes back, although it is stored under another name', async () => {
    const before = await readLists('/api/v1/nodes')
    await ask('DELETE', '/api/v1/nodes/worker')
    expect(await typed('keys log', '/registry/nodes/')).toContain('did you mean /registry/minions/?')
    await undo('deleted Node worker', '/registry/minions/')
    await expectRestored(before)
  })

  test('a reset of an owner that was created again names the Pod that loses it', async () => {
    const [path, pods] = [pathOf('back', 'statefulsets'), `${pathOf('back', 'pods')}?labelSelector=app%3Dpg`]
    const countPods = async (): Promise<number> => Object.keys(await uidsAt(pods)).length
    await create(path, 'pg', { spec: workload('pg') })
    const before = await readLists(path)
    const revision = await newest()
    await ask('DELETE', `${path}/pg`)
    await expect.poll(countPods, patiently).toBe(0)
    await create(path, 'pg', { spec: workload('pg') })
    await expect.poll(countPods, patiently).toBe(1)
    const output = await typed(
      'keys restore',
      '--namespace',
      'back',
      '--revision',
      `${revision}`,
      '--overwrite',
      '--yes',
    )
    expect(output).toMatch(/created again since then.*StatefulSet.*kubectl delete -n back .*pods\/pg-0/s)
    await expectRestored(before)
  })

  test('two minutes later each object still has its old UID and no mark', async () => {
    await sleep(Math.max(0, restoredMs + 120_000 - Date.now()))
    expect(await readLists(...Object.keys(restored))).toEqual(restored)
  })
})

const custom = (plural: string, namespace?: string): string =>
  `/apis/zalan.example/v1/${namespace === undefined ? '' : `namespaces/${namespace}/`}${plural}`
const customFields = (kind: string) => ({ apiVersion: 'zalan.example/v1', kind })

/** On a busy machine, kube-apiserver can miss the mark of a CRD for minutes. A further write makes it look again. */
async function untilDefinitionsAreGone(...plurals: string[]): Promise<void> {
  const nudgeAtMs = Date.now() + 15_000
  for (const path of plurals.map((plural) => `${definitions}/${plural}.zalan.example`)) {
    const statusNow = async (): Promise<number> => {
      const { status, text } = await ask('GET', path)
      if (status !== 200 || Date.now() < nudgeAtMs) return status
      const object = JSON.parse(text) as ApiObject
      await ask('PUT', path, { ...object, metadata: { ...object.metadata, labels: { at: `${Date.now()}` } } })
      return status
    }
    await expect.poll(statusNow, { ...patiently, interval: 3000 }).toBe(404)
  }
}

/** For the path of each list, the UIDs of its objects. */
type Lists = Record<string, Record<string, string>>

async function readLists(...paths: string[]): Promise<Lists> {
  const lists: Lists = {}
  for (const path of paths) lists[path] = await uidsAt(path)
  return lists
}

/** Has `marked` in the place of the UID of an object that is marked for deletion. */
async function uidsAt(path: string): Promise<Record<string, string>> {
  const { items } = JSON.parse((await ask('GET', path)).text) as {
    items: (ApiObject & { metadata: { namespace?: string } })[]
  }
  return Object.fromEntries(
    items
      .filter(({ metadata }) => metadata.name !== 'kube-root-ca.crt')
      .map(({ metadata: { namespace, name, uid, deletionTimestamp } }) => [
        `${namespace}/${name}`,
        deletionTimestamp ? 'marked' : uid,
      ]),
  )
}

function writeChart(folder: string): string {
  const chart = join(folder, 'chart')
  const objects = ['front', 'back'].flatMap((namespace) => {
    const metadata = { name: 'web', namespace }
    return [
      { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: workload('web') },
      { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: { app: 'web' }, ports: [{ port: 80 }] } },
      { apiVersion: 'v1', kind: 'ConfigMap', metadata },
    ]
  })
  mkdirSync(join(chart, 'templates'), { recursive: true })
  writeFileSync(join(chart, 'Chart.yaml'), JSON.stringify({ apiVersion: 'v2', name: 'shop', version: '1.0.0' }))
  for (const [index, object] of [definitionOf('Widget'), definitionOf('Gadget'), ...objects].entries())
    writeFileSync(join(chart, 'templates', `${index}.yaml`), JSON.stringify(object, undefined, 1))
  return chart
}
