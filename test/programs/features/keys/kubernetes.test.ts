import { join } from 'node:path'

import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest'

import type { RunEvent } from '#engine/events.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { KvError } from '#etcd/kv/errors.ts'
import { applyPlan, reportResult } from '#features/keys/restore/apply.ts'
import { keepDefaultAccounts } from '#features/keys/restore/default-accounts.ts'
import { newKeyRestorePlan, type KeyRestorePlan } from '#features/keys/restore/plan.ts'
import { readKeyRestoreRequest, type KeyRestoreOptions } from '#features/keys/restore/request.ts'
import type { UndoFile } from '#features/keys/restore/undo-file.ts'
import { findLost } from '#features/keys/restore/verify.ts'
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

  async function plan(given: KeyRestoreOptions = {}, prefix = '', sleep = async (): Promise<void> => {}) {
    const events: RunEvent[] = []
    const [state, emit] = [{ snapshotFolder: () => etcd.folder }, (event: RunEvent) => events.push(event)]
    const session = sampleSession({ cluster: sampleCluster({ cluster: 'test' }), state, signal, emit })
    const options = { namespace: 'shop', etcdPrefix: root.slice(1, -1), ...given }
    const [request, head] = [await readKeyRestoreRequest(prefix, options), await kv.head()]
    const timeline = readTimeline(session, head)
    const member = { kv, observed: reading().observed, ...head, timeline: () => timeline }
    const made = await withSpools(etcd.folder, (newSpool) =>
      newKeyRestorePlan({ ...request, session, member, newSpool }, request, options, sleep),
    )
    const { file, remarks } = made
    await file.begin()
    const paths: string[] = []
    for await (const { key } of file.steps()) paths.push(key.toString().slice(root.length))
    const lost = () => findLost(kv, request, made, async () => {})
    const result = { written: 0, conflicts: [], deletedAgain: [], deletedLater: [], undoFile: null }
    const code = reportResult(session, made, {}, result)
    return {
      file,
      paths,
      code,
      ...remarks,
      output: JSON.stringify(events),
      preview: made.preview.lines().join('\n'),
      lost,
      events,
      apply: (changes: Partial<KeyRestorePlan> = {}) =>
        applyPlan({ ...request, session, member: { ...member, name: 'node1' } }, { ...made, ...changes }, {}),
    }
  }
  const planAll = (given: KeyRestoreOptions) => plan({ namespace: undefined, ...given }, root)
  const remove = (path: string) => deleteKeys(kv, root + path)
  const writing = () => ({ kv, limits: { operations: 128, requestBytes: 1e6 }, signal })
  const write = (file: UndoFile) => writeSteps(file, { ...writing(), onProgress() {} })
  const read = async (path: string) => (await kv.range({ key: Buffer.from(root + path) })).kvs[0]
  const crd = 'apiextensions.k8s.io/customresourcedefinitions/bars.x.io'
  async function snapshot(): Promise<string> {
    const file = join(etcd.folder, `${tests}.db`)
    await etcd.etcdctl('snapshot', 'save', file)
    return file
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
      ['ConfigMap shop/going', 'fd00::7', 'CRD bars.x.io', 'volume lost', 'volume reused'].map((fact) =>
        expect.stringContaining(fact),
      ),
    )
  })

  test('without a moment, the last deletion counts', async () => {
    const first = await deleteAll()
    const second = await put('namespaces/shop', 'Namespace')
    const naming = (revision: number): unknown =>
      expect.arrayContaining([expect.stringContaining(`--revision ${revision}`)])
    await expect(plan()).rejects.toMatchObject({ code: 'moment-needed', next: naming(first) })
    const mark = await put('namespaces/shop', 'Namespace', marked)
    expect((await plan()).file.header.command).toContain(`--revision ${second}`)
    await deleteAll()
    const { file, output } = await plan()
    expect(file.header.command).toContain(`--revision ${second}`)
    expect(output).toContain(`--revision ${first}`)
    expect((await plan({ revision: `${mark}` })).paths).toEqual(['namespaces/shop'])
    await etcd.etcdctl('compact', `${mark}`)
    await expect(plan({ revision: `${mark}` })).rejects.toMatchObject({ code: 'namespace-terminating' })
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

  test('a moment after the mark of a CRD gives the state before it, with the objects that were gone', async () => {
    await put(crd, 'CustomResourceDefinition')
    await put('x.io/bars/shop/a', 'Bar')
    await put('configmaps/shop/unwanted', 'ConfigMap')
    await put(crd, 'CustomResourceDefinition', marked)
    await remove('x.io/bars/')
    await remove('configmaps/')
    const revision = `${await put(crd, 'CustomResourceDefinition', { ...marked, status: { conditions: [{}] } })}`
    await remove(crd)
    for (const options of [{ revision }, { revision, from: await snapshot() }]) {
      expect(await planAll(options)).toMatchObject({ paths: [crd, 'x.io/bars/shop/a'], pauses: [1] })
      const { file, paths } = await plan({ ...options, namespace: undefined, exact: true }, root + crd)
      expect(paths).toEqual([crd])
      for await (const { after } of file.steps()) expect(String(after)).not.toContain('deletionTimestamp')
    }
  })

  test('a deletion that hangs is cancelled before a workload comes back, and no undo marks anything', async () => {
    await put('deployments/shop/controller', 'Deployment')
    await put('serviceaccounts/shop/default', 'ServiceAccount')
    await put('x.io/bars/shop/a', 'Bar')
    await put('pods/shop/a', 'Pod', { owner: 'Deployment/controller' })
    await encrypt('secrets/shop/a', 'key1')
    await put('namespaces/shop', 'Namespace', marked)
    await put('x.io/bars/shop/a', 'Bar', marked)
    await put('x.io/bars/shop/new', 'Bar', marked)
    await put('pods/shop/a', 'Pod', { owner: 'Deployment/controller', ...marked })
    await kv.put(Buffer.from(`${root}secrets/shop/a`), Buffer.from('k8s:enc:aescbc:v1:key1:marked'))
    for (const path of ['deployments/', 'serviceaccounts/']) await remove(path)
    expect(await plan()).toMatchObject({
      paths: [
        'serviceaccounts/shop/default',
        'namespaces/shop',
        'secrets/shop/a',
        'x.io/bars/shop/a',
        'deployments/shop/controller',
      ],
      pauses: [2, 2, 2],
      cautions: expect.arrayContaining([expect.stringMatching(/stay marked.*: Bar shop\/new$/)]),
      preview: expect.stringContaining('cancel the deletion of 2 keys'),
    })

    const revision = `${await put('x.io/bars/shop/b', 'Bar')}`
    await put('x.io/bars/shop/b', 'Bar', marked)
    const { file, lost, cautions } = await plan(
      { namespace: undefined, revision, exact: true },
      `${root}x.io/bars/shop/b`,
    )
    expect(cautions).toContainEqual(expect.stringContaining('the namespace shop is Terminating'))
    await put('x.io/bars/shop/b', 'Bar', { ...marked, status: { phase: 'later' } })
    expect(await write(file)).toMatchObject({ written: 1, conflicts: [] })
    expect(await plan({ undo: file.path })).toMatchObject({ paths: [], code: 0, leftOut: { terminating: 1 } })
    await put('x.io/bars/shop/b', 'Bar', marked)
    expect((await lost()).again).toHaveLength(1)
  })

  describe('the default account of a namespace whose deletion is cancelled', () => {
    const [account, deployment] = ['serviceaccounts/shop/default', 'deployments/shop/a']
    const create = (uid: string) => put(account, 'ServiceAccount', { metadata: { uid } })
    const uid = async () => /"uid":"(.*?)"/.exec((await read(account))?.value.toString() ?? '')?.[1]
    const replace = async () => {
      await remove(account)
      await create('new')
    }
    afterEach(() => void vi.restoreAllMocks())

    async function planCancel() {
      await create('old')
      await put(deployment, 'Deployment')
      await put('namespaces/shop', 'Namespace', marked)
      for (const path of [account, deployment]) await remove(path)
      return plan()
    }
    /** Runs each action after one of the restore's next transactions. */
    function afterTransactions(...actions: (() => Promise<unknown>)[]): void {
      const txn = kv.txn.bind(kv)
      let isActing = false
      vi.spyOn(kv, 'txn').mockImplementation(async (transaction) => {
        const answer = await txn(transaction)
        if (isActing) return answer
        isActing = true
        await actions.shift()?.()
        isActing = false
        return answer
      })
    }

    test('comes back before the workloads if the last pass deletes it', async () => {
      const { apply, events, file } = await planCancel()
      afterTransactions(replace)
      expect(await apply()).toBe(0)
      expect(await uid()).toBe('old')
      expect((await read(account))?.modRevision).toBeLessThan((await read(deployment))?.createRevision ?? 0)
      expect(JSON.stringify(events)).toMatch(/written again.*serviceaccounts\/shop\/default/)
      expect((await plan({ undo: file.path })).leftOut.rewritten).toBe(0)
    })

    test('stays replaced once the workloads are written', async () => {
      const { apply } = await planCancel()
      afterTransactions(async () => {}, replace)
      expect(await apply()).toBe(4)
      expect(await uid()).toBe('new')
    })

    test('stays replaced in a resumed restore', async () => {
      const { apply } = await planCancel()
      afterTransactions(replace)
      expect(await apply({ isResumed: true })).toBe(4)
      expect(await uid()).toBe('new')
    })

    test('comes back if the new one is created between the check and the write', async () => {
      const { file } = await planCancel()
      await write(file)
      await remove(account)
      const txn = kv.txn.bind(kv)
      vi.spyOn(kv, 'txn').mockImplementationOnce((transaction) => create('new').then(() => txn(transaction)))
      expect(await keepDefaultAccounts(file, root, writing())).toHaveLength(1)
      expect(await uid()).toBe('old')
    })

    test('is not written after an update, or after another deletion of the namespace', async () => {
      const { file } = await planCancel()
      await write(file)
      const keep = () => keepDefaultAccounts(file, root, writing())
      await put(account, 'ServiceAccount', { metadata: { uid: 'old', labels: { a: 'b' } } })
      expect(await keep()).toEqual([])
      await remove(account)
      await put('namespaces/shop', 'Namespace', marked)
      expect(await keep()).toEqual([])
      await remove('namespaces/shop')
      expect(await keep()).toEqual([])
      await put('namespaces/shop', 'Namespace', { metadata: { uid: 'new' } })
      expect(await keep()).toEqual([])
    })

    test('is left to the final check during an election', async () => {
      const { file } = await planCancel()
      await write(file)
      await replace()
      const facts = { host: 'node1', tried: 'read keys', answered: 'etcdserver: leader changed' }
      vi.spyOn(kv, 'range').mockRejectedValueOnce(new KvError({ ...facts, reason: 'unavailable' }))
      expect(await keepDefaultAccounts(file, root, writing())).toEqual([])
    })

    test('is not written again if the deletion had ended', async () => {
      await create('old')
      const revision = await deleteAll()
      const { file } = await plan({ revision: `${revision}` })
      await write(file)
      await replace()
      expect(await keepDefaultAccounts(file, root, writing())).toEqual([])
    })
  })

  test('--until takes the consequences of a deletion, but no earlier, later or routine one', async () => {
    for (const name of ['owner', 'earlier', 'later']) await put(`configmaps/shop/${name}`, 'ConfigMap')
    await put('roles/shop/owned', 'Role', { owner: 'ConfigMap/owner' })
    await put('cronjobs/shop/a', 'CronJob')
    await put('jobs/shop/old', 'Job', { owner: 'CronJob/a' })
    const revision = `${await put('configmaps/shop/earlier', 'ConfigMap', marked)}`
    for (const path of ['configmaps/shop/earlier', 'jobs/']) await remove(path)
    const until = `${await remove('configmaps/shop/owner')}`
    await remove('configmaps/shop/later')
    const collectGarbage = async (): Promise<void> => void (await remove('roles/'))
    const { paths } = await plan({ namespace: undefined, revision, until }, root, collectGarbage)
    expect(paths).toEqual(['configmaps/shop/owner', 'roles/shop/owned'])
  })

  test('--until leaves the rest of an earlier deletion of a namespace, a CRD or an owner', async () => {
    const rest = ['configmaps/old/a', 'x.io/bars/shop/a', 'roles/shop/of-marked', 'roles/shop/of-gone']
    for (const path of rest.slice(0, 2)) await put(path, 'Any')
    await put('roles/shop/of-marked', 'Role', { owner: 'ConfigMap/marked' })
    await put('roles/shop/of-gone', 'Role', { owner: 'ConfigMap/gone' })
    await put('roles/shop/mistake', 'Role', { owner: 'Aggregated/a' })
    await put('configmaps/shop/marked', 'ConfigMap', marked)
    await put(crd, 'CustomResourceDefinition', marked)
    const revision = `${await put('namespaces/old', 'Namespace', marked)}`
    for (const path of rest) await remove(path)
    const until = `${await remove('roles/shop/mistake')}`
    expect(await planAll({ revision, until })).toMatchObject({
      paths: ['roles/shop/mistake'],
      cautions: expect.arrayContaining([expect.stringMatching(/stay deleted.*old\/a/)]),
    })
  })

  test('--until leaves an object that was orphaned, and deleted later', async () => {
    await put('configmaps/shop/owner', 'ConfigMap')
    const revision = `${await put('roles/shop/a', 'Role', { owner: 'ConfigMap/owner' })}`
    const metadata = { ...marked.metadata, finalizers: ['orphan'] }
    const mark = await put('configmaps/shop/owner', 'ConfigMap', { metadata })
    await put('roles/shop/a', 'Role')
    const end = await remove('configmaps/')
    await remove('roles/')
    for (const until of [mark, end])
      expect((await planAll({ revision, until: `${until}` })).paths).toEqual(['configmaps/shop/owner'])
  })

  test('an object without a state before its mark gives exit code 4, unless it is an owned Pod', async () => {
    const routine = await put('pods/shop/a', 'Pod', { owner: 'ReplicaSet/a', ...marked })
    const wanted = await put('configmaps/shop/a', 'ConfigMap', marked)
    await deleteAll()
    expect(await plan({ revision: `${routine}` })).toMatchObject({ code: 0, leftOut: { terminating: 1 } })
    expect(await plan({ revision: `${wanted}` })).toMatchObject({ code: 4, leftOut: { terminating: 2 } })
  })

  test('an encrypted write shortly before a deletion is named as a possible mark', async () => {
    await encrypt('secrets/shop/other', 'key1')
    const before = await encrypt('secrets/shop/a', 'key1')
    const revision = `${await encrypt('secrets/shop/a', 'key1')}`
    await remove('secrets/shop/a')
    expect((await plan({ revision })).cautions).toEqual([expect.stringContaining(`shop/a (--revision ${before})`)])
    await deleteAll()
    expect((await plan({ allowUndecryptable: true })).cautions).toEqual([])
  })

  test('the objects of a release go with the mark of Helm, but not with the mere deletion of its record', async () => {
    const record = (status: string) =>
      put('secrets/shop/sh.helm.release.v1.web.v1', 'Secret', { metadata: { labels: { owner: 'helm', status } } })
    const annotations = { 'meta.helm.sh/release-name': 'web', 'meta.helm.sh/release-namespace': 'shop' }
    await put('clusterroles/web', 'ClusterRole', { metadata: { annotations } })
    const revision = `${await record('deployed')}`
    const deletion = `${await remove('secrets/')}`
    await record('deployed')
    const mark = `${await record('uninstalling')}`
    await remove('clusterroles/')
    expect((await planAll({ revision, until: deletion })).paths).toEqual([expect.stringContaining('secrets/')])
    for (const options of [{ revision: `${Number(mark) - 1}`, until: mark }, { revision: mark }])
      expect((await planAll(options)).paths).toEqual([expect.stringContaining('secrets/'), 'clusterroles/web'])
  })

  test('a restore waits for the kubelet to delete a bare Pod, which could not start again otherwise', async () => {
    const revision = `${await put('pods/shop/a', 'Pod')}`
    await put('pods/shop/a', 'Pod', { metadata: { deletionTimestamp: new Date(Date.now() + 600_000).toISOString() } })
    let polls = 0
    const { preview } = await plan({ revision }, '', async () => void (++polls === 60 && (await remove('pods/'))))
    expect(preview).toContain('bring back 1 key')
  })

  test('the plan tells an object that was created again from a changed one, and names what loses its owner', async () => {
    await put('configmaps/shop/a', 'ConfigMap')
    const revision = `${await put('statefulsets/shop/pg', 'StatefulSet')}`
    await put('configmaps/shop/a', 'ConfigMap', { spec: { changed: true } })
    await put('statefulsets/shop/pg', 'StatefulSet', { metadata: { uid: 'StatefulSet/new' } })
    for (const name of ['pg-0', '$(id)']) await put(`pods/shop/${name}`, 'Pod', { owner: 'StatefulSet/new' })
    expect((await plan({ revision })).cautions).toEqual([expect.stringMatching(/another UID: StatefulSet pg$/)])
    const { preview, cautions } = await plan({ revision, overwrite: true })
    expect(preview).toMatch(/reset 1 key:.*ConfigMap.*replace 1 key created again.*StatefulSet/s)
    expect(cautions).toEqual([
      expect.stringContaining('Pod shop/pg-0'),
      expect.stringMatching(/kubectl delete -n shop pods\/pg-0$/),
    ])
  })

  test('a time needs no backup if the control plane renews its Leases', async () => {
    const secondsAgo = (seconds: number): string => new Date(beganMs - 1000 * seconds).toISOString()
    const beganMs = Date.now()
    const renew = (seconds: number) =>
      put('leases/kube-system/kube-controller-manager', 'Lease', {
        metadata: { namespace: 'kube-system' },
        spec: { renewTime: secondsAgo(seconds) },
      })
    for (const seconds of [60, 50, 40]) await renew(seconds)
    await put('configmaps/shop/in-time', 'ConfigMap', { metadata: { creationTimestamp: secondsAgo(38) } })
    await put('configmaps/shop/too-late', 'ConfigMap', { metadata: { creationTimestamp: secondsAgo(32) } })
    for (const seconds of [30, 20]) await renew(seconds)
    await remove('configmaps/')
    expect((await plan({ at: secondsAgo(35) })).paths).toEqual(['configmaps/shop/in-time'])
    await expect(plan({ at: secondsAgo(70) })).rejects.toMatchObject({ code: 'time-unknown' })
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
