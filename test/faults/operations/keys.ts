import { expect } from 'vitest'

import type { KvClient } from '#etcd/kv/client.ts'
import { readContents, deleteKeys, directClient, fillKeys } from '../../integration/keys/client.ts'
import type { Site } from '../../integration/support/site.ts'
import type { Operation } from '../operation.ts'

const prefix = '/undone/'

export const keyOperations: readonly Operation[] = [
  {
    command: 'keys restore',
    clients: 'served',
    begin: ({ site }) =>
      withClient(site, async (kv) => {
        const revision = await fillKeys(kv, prefix, 5000)
        const before = await readContents(kv, prefix)
        await deleteKeys(kv, prefix)
        return {
          args: [prefix, '--revision', String(revision), '--yes'],
          // A fault may have ended the first connection.
          end: () =>
            withClient(site, async (later) => {
              expect(await readContents(later, prefix)).toEqual(before)
              await deleteKeys(later, prefix)
            }),
        }
      }),
  },
]

async function withClient<T>(site: Site, work: (kv: KvClient) => Promise<T>): Promise<T> {
  const kv = await directClient(site)
  try {
    return await work(kv)
  } finally {
    kv.close()
  }
}
