import { join } from 'node:path'

import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'

import type { RunEvent } from '#engine/events.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { refuseTerminating } from '#features/keys/kubernetes/namespace.ts'
import { newPlan } from '#features/keys/restore/plan.ts'
import { requestOf, type RestoreOptions } from '#features/keys/restore/request.ts'
import { writeSteps } from '#features/keys/restore/write.ts'
import { withSpools } from '#features/past/keys/spools.ts'
import { readTimeline } from '#features/past/keys/timeline.ts'
import { deleteKeys, fillKeys } from '../../../integration/keys/client.ts'
import { cluster as sampleCluster } from '../../../unit/observe/samples.ts'
import { reading } from '../../../unit/observe/samples.ts'
import { sampleSession } from '../../../unit/session/sample-session.ts'
import { someReleases, startEtcd, type LocalEtcd } from '../../etcd/kv/local-etcd.ts'

// These objects are JSON. test/integration/keys/namespace.test.ts has the protobuf and the controllers of Kubernetes.
describe.skipIf(someReleases.length === 0)('the keys of Kubernetes in a real etcd', () => {
  const { signal } = new AbortController()
  let etcd: LocalEtcd
  let kv: KvClient
  let [root, tests] = ['', 0]
  beforeAll(async () => {
    etcd = await startEtcd(someReleases.at(-1)?.tarball ?? '')
    kv = etcd.client()
  })
  beforeEach(async () => {
    root = `/k8s.${++tests}/`
    await put('namespaces/shop', 'Namespace')
  })
  afterAll(async () => {
    kv.close()
    await etcd.stop()
  })

  /** The UID is `KIND/NAME`, and `owner` is a UID. */
  function put(
    path: string,
    kind: string,
    { owner = '', metadata = {}, spec = {}, status = {} } = {},
  ): Promise<number> {
    const [name, [ownerKind, ownerName]] = [path.split('/').at(-1), owner.split('/')]
    const ownerReferences = owner === '' ? [] : [{ kind: ownerKind, name: ownerName, uid: owner }]
    const object = {
      apiVersion: 'v1',
      kind,
      metadata: { name, uid: `${kind}/${name}`, ownerReferences, ...metadata },
      spec,
      status,
    }
    return kv.put(Buffer.from(root + path), Buffer.from(JSON.stringify(object)))
  }
  const encrypt = (path: string, key: string) =>
    kv.put(Buffer.from(root + path), Buffer.from(`k8s:enc:aescbc:v1:${key}:data`))
  const marked = { metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' } }

  /** Returns the revision before the mark. */
  async function deleteAll(): Promise<number> {
    const mark = await put('namespaces/shop', 'Namespace', marked)
    await put('namespaces/shop', 'Namespace', { ...marked, status: { conditions: [{}] } })
    await deleteKeys(kv, root)
    return mark - 1
  }

  async function plan(given: RestoreOptions = {}, prefix = '') {
    const events: RunEvent[] = []
    const [state, emit] = [{ snapshotFolder: () => etcd.folder }, (event: RunEvent) => events.push(event)]
    const session = sampleSession({ cluster: sampleCluster({ cluster: 'test' }), state, signal, emit })
    const options = { namespace: 'shop', etcdPrefix: root.slice(1, -1), ...given }
    const [request, head] = [await requestOf(prefix, options), await kv.head()]
    const member = { kv, observed: reading().observed, ...head, timeline: () => readTimeline(session, head) }
    const { file, remarks } = await withSpools(etcd.folder, async (newSpool) => {
      const search = { ...request, session, member, newSpool }
      await refuseTerminating(search, 'shop')
      return newPlan(search, request, options)
    })
    await file.begin()
    const paths: string[] = []
    for await (const { key } of file.steps()) paths.push(key.toString().slice(root.length))
    return { file, paths, ...remarks, output: JSON.stringify(events) }
  }

  test('a namespace has the same keys in the history and in a snapshot, and none that only shares its name', async () => {
    const own = ['configmaps/shop/a', 'services/specs/shop/a', 'x.io/bars/shop/a']
    const others = [
      'clusterroles/shop',
      'configmaps/default/shop',
      'configmaps/shop2/a',
      'namespaces/shop2',
      'x.io/shop/a',
      'x.io/wides/shop',
    ]
    for (const path of [...own, ...others]) await put(path, 'Any')
    await fillKeys(kv, `${root}configmaps/many/`, 250)
    const from = join(etcd.folder, 'saved.db')
    await etcd.etcdctl('snapshot', 'save', from)
    await deleteAll()
    for (const options of [{}, { from }]) expect((await plan(options)).paths).toEqual([...own, 'namespaces/shop'])
    await expect(plan({ namespace: 'specs', from })).rejects.toMatchObject({ code: 'key-not-found' })
  })

  test('owners are written before what they own, encrypted objects after them, and the namespace last', async () => {
    await put('serviceaccounts/shop/default', 'ServiceAccount')
    await put('z.io/tops/shop/c', 'Top')
    await put('z.io/tops/shop/b', 'Top', { owner: 'Top/c' })
    await put('configmaps/shop/b', 'ConfigMap', { owner: 'Top/b' })
    await encrypt('secrets/shop/z', 'key1')
    await put('configmaps/shop/a', 'ConfigMap', { owner: 'Secret/z' })
    await encrypt('secrets/shop/a', 'key1')
    const revision = `${await deleteAll()}`
    await encrypt('secrets/default/a', 'key1')
    const paths = [
      'serviceaccounts/shop/default',
      'z.io/tops/shop/c',
      'z.io/tops/shop/b',
      'configmaps/shop/b',
      'secrets/shop/z',
      'configmaps/shop/a',
      'secrets/shop/a',
      'namespaces/shop',
    ]
    expect(await plan()).toMatchObject({ paths, pauses: [3, 4, 5, 6] })
    expect(await plan({ namespace: undefined, revision }, root)).toMatchObject({ paths })
  })

  test('a namespace may be an owner, and objects may own each other', async () => {
    await put('configmaps/shop/a', 'ConfigMap', { owner: 'Namespace/shop' })
    await put('roles/shop/a', 'Role', { owner: 'Role/b' })
    await put('roles/shop/b', 'Role', { owner: 'Role/a' })
    await deleteAll()
    expect((await plan()).paths).toEqual(['roles/shop/a', 'roles/shop/b', 'namespaces/shop', 'configmaps/shop/a'])
  })

  test('a value that is encrypted like no present one of its resource needs consent', async () => {
    await encrypt('secrets/shop/old', 'key1')
    await encrypt('secrets/shop/new', 'key12')
    await put('secrets/shop/plain', 'Secret')
    const revision = `${await deleteAll()}`
    await encrypt('secrets/default/a', 'key12')
    await encrypt('configmaps/default/a', 'key1')
    expect((await plan()).leftOutKeys).toEqual({
      undecryptable: [`${root}secrets/shop/old`, `${root}secrets/shop/plain`],
    })
    expect((await plan({ namespace: undefined, revision, exact: true }, `${root}secrets/shop/old`)).paths).toEqual([])
    expect((await plan({ allowUndecryptable: true })).paths).toHaveLength(4)
  })

  test('the plan names what it leaves out, and what is missing or taken outside', async () => {
    await put('pods/shop/bare', 'Pod')
    await put('pods/shop/owned', 'Pod', { owner: 'Bar/a' })
    await put('configmaps/shop/of-pod', 'ConfigMap', { owner: 'Pod/owned' })
    await put('configmaps/shop/going', 'ConfigMap', marked)
    await put('x.io/bars/shop/a', 'Bar')
    await put('services/specs/shop/a', 'Service', { spec: { clusterIPs: ['10.0.0.7', 'fd00::7'] } })
    await put('services/specs/shop/manual', 'Service', { spec: { clusterIP: 'None' } })
    await put('services/endpoints/shop/manual', 'Endpoints')
    for (const volumeName of ['kept', 'lost', 'reused'])
      await put(`persistentvolumeclaims/shop/${volumeName}`, 'PersistentVolumeClaim', { spec: { volumeName } })
    await deleteAll()
    for (const name of ['kept', 'reused'])
      await put(`persistentvolumes/${name}`, 'PersistentVolume', {
        spec: { claimRef: { uid: 'PersistentVolumeClaim/kept' } },
      })
    await put('services/specs/default/b', 'Service', { spec: { clusterIP: 'fd00::7' } })
    await put('services/specs/default/c', 'Service', { spec: { clusterIP: 'None' } })
    const { leftOutKeys, cautions } = await plan()
    expect(leftOutKeys).toEqual({
      recreated: [`${root}pods/shop/owned`],
      orphaned: [`${root}configmaps/shop/of-pod`],
      terminating: [`${root}configmaps/shop/going`],
      taken: [`${root}services/specs/shop/a`],
    })
    expect(cautions).toEqual(
      ['fd00::7', 'CRD bars.x.io', 'volume lost', 'volume reused'].map((fact) => expect.stringContaining(fact)),
    )
  })

  test('without a moment, the last deletion counts, once it is complete', async () => {
    const first = await deleteAll()
    const second = await put('namespaces/shop', 'Namespace')
    const naming = (revision: number): unknown =>
      expect.arrayContaining([expect.stringContaining(`--revision ${revision}`)])
    await expect(plan()).rejects.toMatchObject({ code: 'moment-needed', next: naming(first) })
    const mark = await put('namespaces/shop', 'Namespace', marked)
    await expect(plan()).rejects.toMatchObject({ code: 'namespace-terminating', exitCode: 3, next: naming(second) })
    await deleteAll()
    const { file, output } = await plan()
    expect(file.header.command).toContain(`--revision ${second}`)
    expect(output).toContain(`--revision ${first}`)
    await expect(plan({ revision: `${mark}` })).rejects.toMatchObject({
      code: 'namespace-terminating',
      next: naming(second),
    })
    await etcd.etcdctl('compact', `${mark}`)
    await expect(plan()).rejects.toMatchObject({ code: 'namespace-not-found' })
  })

  test('a mistyped name gets the nearest namespace, deleted or present', async () => {
    const revision = String(await deleteAll())
    await put('namespaces/billing', 'Namespace')
    const hint = (text: string) => ({ next: expect.arrayContaining([expect.stringContaining(text)]) })
    await expect(plan({ namespace: 'shpo' })).rejects.toMatchObject(hint('--namespace shop?'))
    await expect(plan({ namespace: 'shpo', revision })).rejects.toMatchObject(hint('--namespace shop?'))
    await put('configmaps/billing/a', 'ConfigMap')
    await etcd.etcdctl('compact', String((await kv.head()).revision))
    await expect(plan({ namespace: 'biling' })).rejects.toMatchObject(hint('--namespace billing?'))
    await expect(plan({ etcdPrefix: '/other' })).rejects.toMatchObject(hint('--etcd-prefix'))
  })

  test('an undo does not delete a part of a namespace that is in use', async () => {
    await put('configmaps/shop/a', 'ConfigMap')
    await deleteKeys(kv, root)
    const { file } = await plan()
    await writeSteps(file, { kv, limits: { operations: 1, requestBytes: 1e6 }, signal, onProgress() {} })
    await put('pods/shop/new', 'Pod')
    await expect(plan({ undo: file.path })).rejects.toMatchObject({ exitCode: 3 })
  })

  test('a snapshot from after the deletion gives the state before the mark', async () => {
    await put('configmaps/shop/a', 'ConfigMap')
    await deleteAll()
    const from = join(etcd.folder, 'after.db')
    await etcd.etcdctl('snapshot', 'save', from)
    expect((await plan({ from })).paths).toEqual(['configmaps/shop/a', 'namespaces/shop'])
  })

  test('a new claim keeps its volume, and a new owner does not get the old objects', async () => {
    await put('persistentvolumeclaims/shop/a', 'PersistentVolumeClaim')
    await put('roles/shop/a', 'Role')
    const revision = `${await put('configmaps/shop/a', 'ConfigMap', { owner: 'Role/a' })}`
    await deleteKeys(kv, `${root}configmaps/`)
    const newer = { metadata: { uid: 'new' }, spec: { volumeName: 'new' } }
    await put('roles/shop/a', 'Role', newer)
    for (const name of ['a', 'b']) await put(`persistentvolumeclaims/shop/${name}`, 'PersistentVolumeClaim', newer)
    expect(await plan({ revision })).toMatchObject({ paths: [], leftOut: { disowned: 1 } })
    expect(await plan({ revision, overwrite: true, prune: true })).toMatchObject({
      paths: ['roles/shop/a', 'configmaps/shop/a'],
      leftOut: { bound: 2 },
    })
  })

  test('an encrypted owner comes after the encrypted objects that may own it', async () => {
    for (const path of ['x.io/pools/shop/a', 'x.io/tops/shop/b']) await encrypt(path, 'key1')
    await put('statefulsets/shop/a', 'StatefulSet', { owner: 'Pool/a' })
    await deleteAll()
    expect((await plan({ allowUndecryptable: true })).paths.slice(0, 2)).toEqual([
      'x.io/tops/shop/b',
      'x.io/pools/shop/a',
    ])
  })
})
