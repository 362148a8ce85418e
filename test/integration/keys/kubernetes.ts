import { setTimeout as sleep } from 'node:timers/promises'

import { expect } from 'vitest'

import { askApiserver } from '../support/kube-apiserver.ts'

export const ask = askApiserver.bind(undefined, 'node4')
export const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions'
export const patiently = { timeout: 180_000, interval: 1000 }

export interface ApiObject {
  apiVersion: string
  kind: string
  metadata: { name: string; uid: string; deletionTimestamp?: string; resourceVersion?: string; managedFields?: unknown }
  spec?: { clusterIP?: string; ports?: { nodePort?: number }[] }
  status?: { phase?: string }
}

const groups = {
  'api/v1': ['configmaps', 'secrets', 'serviceaccounts', 'services', 'persistentvolumeclaims'],
  'apis/apps/v1': ['deployments', 'replicasets', 'statefulsets', 'controllerrevisions'],
  'apis/rbac.authorization.k8s.io/v1': ['roles', 'rolebindings'],
  'apis/zalan.example/v1': ['databases'],
}

export function pathOf(namespace: string, resource: string): string {
  const [group = 'api/v1'] = Object.entries(groups).find(([, resources]) => resources.includes(resource)) ?? []
  return `/${group}/namespaces/${namespace}/${resource}`
}

export async function create(path: string, name: string, fields: object = {}, owner?: ApiObject): Promise<ApiObject> {
  const ownerReferences = owner && [
    { apiVersion: owner.apiVersion, kind: owner.kind, name: owner.metadata.name, uid: owner.metadata.uid },
  ]
  const { status, text } = await ask('POST', path, { metadata: { name, ownerReferences }, ...fields })
  expect(status, text).toBe(201)
  return JSON.parse(text) as ApiObject
}

export async function list(namespace: string, resource: string): Promise<ApiObject[]> {
  return (JSON.parse((await ask('GET', pathOf(namespace, resource))).text) as { items: ApiObject[] }).items
}

/** All that a user has put into a namespace, without the fields that each write or the controllers change. */
export async function readObjects(namespace: string): Promise<Record<string, unknown>> {
  const objects: Record<string, unknown> = {}
  for (const resource of Object.values(groups).flat())
    for (const { metadata, status, ...rest } of await list(namespace, resource))
      objects[`${resource}/${metadata.name}`] = {
        ...rest,
        phase: status?.phase,
        metadata: { ...metadata, resourceVersion: '', managedFields: [] },
      }
  delete objects['configmaps/kube-root-ca.crt']
  return objects
}

/** The fields of the CRD of a kind in the group `zalan.example`. */
export function definitionOf(kind: string) {
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } }
  const versions = [{ name: 'v1', served: true, storage: true, schema }]
  const plural = `${kind.toLowerCase()}s`
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.zalan.example` },
    spec: { group: 'zalan.example', scope: 'Namespaced', names: { kind, plural }, versions },
  }
}

export async function define(kind: string): Promise<void> {
  const definition = definitionOf(kind)
  await create(definitions, '', definition)
  const path = `/apis/zalan.example/v1/${definition.spec.names.plural}`
  await expect.poll(async () => (await ask('GET', path)).status, patiently).toBe(200)
}

export function workload(app: string) {
  return {
    selector: { matchLabels: { app } },
    template: { metadata: { labels: { app } }, spec: { containers: [{ name: app, image: app }] } },
  }
}

/** Creates a namespace like that of an application, and waits until the controllers have done their part. */
export async function fillNamespace(namespace: string): Promise<void> {
  const add = (resource: string, name: string, fields?: object, owner?: ApiObject): Promise<ApiObject> =>
    create(pathOf(namespace, resource), name, fields, owner)
  await create('/api/v1/namespaces', namespace)
  const account = { metadata: { name: 'default' }, imagePullSecrets: [{ name: 'registry' }] }
  const changeAccount = () => ask('PUT', `${pathOf(namespace, 'serviceaccounts')}/default`, account)
  await expect.poll(changeAccount, patiently).toMatchObject({ status: 200 })
  const metadata = { name: 'token', annotations: { 'kubernetes.io/service-account.name': 'default' } }
  await add('secrets', 'token', { metadata, type: 'kubernetes.io/service-account-token' })
  await add('roles', 'reader', { rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['get'] }] })
  await add('rolebindings', 'reader', {
    roleRef: { kind: 'Role', name: 'reader' },
    subjects: [{ kind: 'ServiceAccount', name: 'default' }],
  })

  // In the order of the keys, each owner comes after what it owns, and many transactions lie between them.
  const database = { apiVersion: 'zalan.example/v1', kind: 'Database', spec: { size: 1 } }
  const owner = await add('databases', 'a-replica', database, await add('databases', 'main', database))
  for (let index = 0; index < 10; index++) {
    await add('configmaps', `owned-${index}`, { data: { index: `${index}` } }, owner)
    await add('secrets', `owned-${index}`, { stringData: { password: `${index}`.repeat(200_000) } }, owner)
  }
  await add('configmaps', 'of-a-secret', {}, await add('secrets', 'registry', {}, owner))

  for (const app of ['web', 'api']) {
    await add('deployments', app, { spec: workload(app) })
    await add('services', app, { spec: { type: 'NodePort', selector: { app }, ports: [{ port: 80 }] } })
  }
  const volume = { accessModes: ['ReadWriteOnce'], storageClassName: namespace }
  const size = { storage: '1Gi' }
  await create('/api/v1/persistentvolumes', namespace, {
    spec: { ...volume, capacity: size, hostPath: { path: '/srv' } },
  })
  const volumeClaimTemplates = [{ metadata: { name: 'data' }, spec: { ...volume, resources: { requests: size } } }]
  await add('statefulsets', 'db', { spec: { ...workload('db'), volumeClaimTemplates } }, owner)
  await expect.poll(() => list(namespace, 'pods'), patiently).toHaveLength(3)
  const revised = { metadata: { annotations: { 'deployment.kubernetes.io/revision': '1' } } }
  await expect
    .poll(() => readObjects(namespace), patiently)
    .toMatchObject({
      'persistentvolumeclaims/data-db-0': { phase: 'Bound' },
      'secrets/token': { data: { token: expect.any(String) } },
      'deployments/web': revised,
      'deployments/api': revised,
    })
}

export async function deleteNamespace(namespace: string): Promise<void> {
  await ask('DELETE', `/api/v1/namespaces/${namespace}`)
  await expect.poll(() => ask('GET', `/api/v1/namespaces/${namespace}`), patiently).toMatchObject({ status: 404 })
}

/** Creates ConfigMaps in the namespace `default`. `stop` returns the status of each request. */
export function startWriter(everyMs: number): { stop(): Promise<number[]> } {
  const statuses: number[] = []
  let isOver = false
  const writing = (async () => {
    for (; !isOver; await sleep(everyMs))
      statuses.push(
        (await ask('POST', pathOf('default', 'configmaps'), { metadata: { name: `writer-${statuses.length}` } }))
          .status,
      )
    return statuses
  })()
  return {
    stop() {
      isOver = true
      return writing
    },
  }
}
