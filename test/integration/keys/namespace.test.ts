import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import type { KeysDiffJson } from '#features/keys/diff.ts'
import type { KeysLogJson } from '#features/keys/log/text.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { expectSaved, runUnit } from '../support/backups.ts'
import { canGetApiserver, startApiserver, startControllers } from '../support/kube-apiserver.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventsOf, problemsOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { restoredBy } from './client.ts'
import {
  ask,
  create,
  define,
  deleteNamespace,
  fillNamespace,
  list,
  readObjects,
  pathOf,
  patiently,
  startWriter,
} from './kubernetes.ts'

describe.runIf(canGetApiserver)('with the controllers of Kubernetes', { timeout: 400_000 }, () => {
  const before = new Map<string, Record<string, unknown>>()
  let site: Site
  let writer: ReturnType<typeof startWriter> | undefined
  let restoredMs = 0

  beforeAll(async () => {
    await labReset(['node2', 'node3', 'node4'])
    site = await newCluster(['node1'], { tls: { mode: 'off' }, backup: { every: '6h', journal: '1m' } })
    await hostOutput('node1', 'systemctl stop etcd-backup.timer etcd-backup-journal.timer')
    const providers = [{ aescbc: { keys: [{ name: 'key1', secret: randomBytes(32).toString('base64') }] } }]
    const encryption = {
      apiVersion: 'apiserver.config.k8s.io/v1',
      kind: 'EncryptionConfiguration',
      resources: [{ resources: ['secrets'], providers }],
    }
    await hostOutput('node4', 'cat >/run/encryption', JSON.stringify(encryption))
    const etcd = `--etcd-servers http://${labHost('node1').address}:2379 --etcd-compaction-interval 0`
    await startApiserver('node4', `${etcd} --encryption-provider-config /run/encryption`)
  }, 900_000)
  afterAll(async () => {
    await writer?.stop()
    await labReset(['node4'])
    site.remove()
  })

  async function restore(args: string[], code = 0): Promise<Run> {
    const run = await site.run(['keys restore', ...args, '--yes'])
    expect(run.code, run.stdout + run.stderr).toBe(code)
    return run
  }
  const previewOf = (run: Run): string =>
    eventsOf(run, 'note')
      .flatMap(({ message, lines = [] }) => [message, ...lines])
      .join('\n')
  async function expectAddresses(namespace: string): Promise<void> {
    for (const { spec } of await list(namespace, 'services')) {
      const address = () => ask('GET', `/apis/networking.k8s.io/v1/ipaddresses/${spec?.clusterIP}`)
      await expect
        .poll(address, { timeout: 5000 })
        .toMatchObject({ status: 200, text: expect.stringContaining(namespace) })
    }
  }
  const logOf = async (...args: string[]): Promise<KeysLogJson> =>
    JSON.parse((await site.run(['keys log', ...args])).stdout) as KeysLogJson

  test('Kubernetes fills three namespaces, and deletes two', async () => {
    await expect.poll(() => ask('GET', '/readyz'), patiently).toMatchObject({ status: 200 })
    await define('Database')
    await startControllers('node4')
    await expectSaved('node1')
    await create(pathOf('default', 'secrets'), 'shop')
    await Promise.all(
      ['shop', 'depot', 'store'].map(async (namespace) => {
        await fillNamespace(namespace)
        before.set(namespace, await readObjects(namespace))
      }),
    )
    writer = startWriter(250)
    await Promise.all(['shop', 'depot'].map(deleteNamespace))
  })

  test('one command brings a deleted namespace back', async () => {
    const run = await restore(['--namespace', 'shop'])
    await expectAddresses('shop')
    expect(previewOf(run)).toMatch(/2 Deployment.*1 StatefulSet/s)
    expect(restoredBy(run).leftOutKeys.recreated).toEqual(
      expect.arrayContaining(['/registry/pods/shop/db-0', '/registry/services/endpoints/shop/web']),
    )
    expect(problemsOf(await restore(['--namespace', 'shop'], 2))).toMatchObject([{ code: 'moment-needed' }])
  })

  test('after a compaction, it comes from the journal', async () => {
    expect(await runUnit('node1', 'etcd-backup-journal')).toMatchObject({ result: 'success' })
    await hostOutput('node1', `etcdctl compact ${(await logOf('/none')).to}`)
    const { source } = JSON.parse((await site.run(['keys diff', '--namespace', 'depot'])).stdout) as KeysDiffJson
    expect(source.kind).toBe('journal')
    await restore(['--namespace', 'depot'])
    restoredMs = Date.now()
  })

  test('the log always lists the mark, and a restore of a prefix begins before it, in the same order', async () => {
    await deleteNamespace('store')
    const marks = (await logOf('/registry/secrets/store/', '--limit', '1')).changes.filter(
      (each) => each.isDeletionMark,
    )
    expect(marks).toMatchObject([{ key: '/registry/namespaces/store' }])
    const revision = marks[0]?.revisionBefore ?? 0
    const tooLate = await restore(['/registry/', '--revision', `${revision + 15}`])
    expect(previewOf(tooLate)).toMatch(/restored as before the mark: .*Namespace store/)
    await expectAddresses('store')
  })

  test('a taken address is named, and so is an object that Kubernetes deletes again', async () => {
    await create('/api/v1/namespaces', 'small')
    const roles = '/apis/rbac.authorization.k8s.io/v1/clusterroles'
    await create(pathOf('small', 'configmaps'), 'owned', {}, await create(roles, 'small'))
    const ports = [{ port: 80, nodePort: 30_001 }]
    const { spec } = await create(pathOf('small', 'services'), 'a', { spec: { ports: [{ port: 80 }] } })
    await create(pathOf('small', 'services'), 'b', { spec: { type: 'NodePort', ports } })
    await deleteNamespace('small')
    await ask('DELETE', `${roles}/small`)
    await create(pathOf('default', 'services'), 'other', {
      spec: { type: 'NodePort', clusterIP: spec?.clusterIP, ports },
    })
    expect(restoredBy(await restore(['--namespace', 'small'], 4))).toMatchObject({
      leftOut: { taken: 2 },
      deletedAgain: ['/registry/configmaps/small/owned'],
    })
    expect(await ask('GET', `${roles}/small`)).toMatchObject({ status: 404 })
  })

  test('two minutes later each object has its old UID and content, and a writer has seen no failure', async () => {
    await sleep(Math.max(0, restoredMs + 120_000 - Date.now()))
    for (const [namespace, objects] of before) {
      // The controller of the volumes may need another round.
      await expect.poll(() => readObjects(namespace), { timeout: 40_000, interval: 5000 }).toEqual(objects)
      expect(await list(namespace, 'pods')).toHaveLength(3)
    }
    expect(new Set(await writer?.stop())).toEqual(new Set([201]))
  })
})
