import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect } from 'vitest'

import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import type { Site } from '../support/site.ts'
import { agreed, type Followed } from './follow.ts'
import type { Reader } from './reader.ts'

export function undo(site: Site, reader: Reader): Record<string, Followed> {
  const count = async (): Promise<number> =>
    Number(await hostOutput('node1', 'etcdctl get /apisix/ --prefix --keys-only | grep -c . || :'))
  return {
    'docs/undo.md': {
      steps: {
        'etcd-deploy keys log /apisix/': {
          before: () => deleteRoutes(site, reader),
          shows: { name: 'log', keep: /^(revision|REVISION|\d)/ },
        },
        'etcd-deploy keys diff /apisix/ --revision 2': { code: 4 },
        'etcd-deploy keys restore /apisix/ --revision 2': {
          shows: { name: 'restore-keys', answers: ['y'], keep: /^(restore to|Write |the previous|· )/ },
          after: async () => expect(await count()).toBe(20),
        },
        'etcd-deploy keys restore --undo .etcd-deploy/snapshots/prod-keys-2026-03-01T13-07-45-120Z.undo': {
          before: () => hostOutput('node1', 'etcdctl put /apisix/routes/7 newer'),
          typed: (command) =>
            command.replace(/\S+$/, `${globSync(join(site.folder, '.etcd-deploy/snapshots/*.undo'))[0]} --yes`),
          after: async () => expect(await count()).toBe(1),
        },
        'etcd-deploy keys log /registry/': {
          before: deleteNamespace,
          after: ({ stdout }) =>
            expect(stdout).toMatch(/deleted Namespace shop\n.*restore --namespace shop --revision/),
        },
        'etcd-deploy keys restore --namespace shop': agreed,
        'etcd-deploy keys get /apisix/routes/7 --from backup.db > route.json': {
          after: () => expect(readFileSync(join(site.folder, 'route.json'), 'utf8')).toBe('newer'),
        },
      },
    },
  }
}

/** Only imitates Kubernetes: keys/namespace.test.ts has the real one. */
function deleteNamespace(): Promise<string> {
  const put = (deletionTimestamp?: Date): string => {
    const object = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop', deletionTimestamp } }
    return `etcdctl put /registry/namespaces/shop '${JSON.stringify(object)}'`
  }
  return hostOutput('node1', `${put()}; ${put(new Date())}; etcdctl del /registry/namespaces/shop`)
}

/** One host without TLS: the other tests of these commands have it. */
async function deleteRoutes(site: Site, reader: Reader): Promise<void> {
  await labReset(['node1'])
  site.edit({ nodes: { node1: { address: labHost('node1').address } }, tls: { mode: 'off' } })
  expect(await reader.type('etcd-deploy up')).toMatchObject({ code: 0 })
  const putAll = `{ echo; seq 20 | sed 's|.*|put /apisix/routes/& route|'; echo; echo; } | etcdctl txn`
  await hostOutput('node1', `${putAll}; etcdctl del /apisix/ --prefix`)
}
