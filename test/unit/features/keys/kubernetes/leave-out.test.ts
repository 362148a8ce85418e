import { expect, test } from 'vitest'

import { itemOf, type Item } from '#features/keys/kubernetes/items.ts'
import { createdAgain, leaveOutOrphans } from '#features/keys/kubernetes/leave-out.ts'
import type { Reason } from '#features/keys/restore/left-out.ts'

function item(path: string, kind: string, { spec = {}, ownerReferences = [] as object[] } = {}): Item {
  const metadata = { name: path.split('/').at(-1), uid: path, ownerReferences }
  const value = Buffer.from(JSON.stringify({ apiVersion: 'v1', kind, metadata, spec }))
  return itemOf('/registry/', Buffer.from(`/registry/${path}`), value) ?? expect.unreachable()
}

test('only the Service in their own namespace creates Endpoints again', () => {
  const [prod, dev] = [item('services/endpoints/prod/db', 'Endpoints'), item('services/endpoints/dev/db', 'Endpoints')]
  const selecting = item('services/specs/dev/db', 'Service', { spec: { selector: { app: 'db' } } })
  expect(createdAgain([item('services/specs/prod/db', 'Service'), prod, dev], [selecting])).toEqual([dev])
})

test.for([
  ['deployments/prod/web', 'Deployment', 'disowned'],
  ['deployments/dev/web', 'Deployment', undefined],
  ['minions/web', 'Node', 'disowned'],
] as const)('if %s is a %s with the name of its owner, an object in prod is: %s', ([path, kind, reason]) => {
  const owned = item('configmaps/prod/a', 'ConfigMap', { ownerReferences: [{ kind, name: 'web', uid: 'old' }] })
  const reasons = new Map<Item, Reason>()
  leaveOutOrphans([owned], [item(path, kind)], reasons)
  expect(reasons.get(owned)).toBe(reason)
})
