import { expect, test, vi } from 'vitest'

import * as logins from '#features/auth/logins/read.ts'
import { readForStatus } from '#features/auth/status/read.ts'
import { emptyAuth } from '#features/auth/users/compare.ts'
import * as users from '#features/auth/users/read.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import { cluster } from '../../observe/samples.ts'
import { authOf } from './samples.ts'

test('a refresh of status --watch does not read the users again, as each read goes through raft', async () => {
  const watched = { ...cluster({}), file: '/watched/inventory.ts' }
  vi.spyOn(users, 'memberForAuth').mockReturnValue(watched.nodes[0])
  vi.spyOn(logins, 'readFailedLogins').mockResolvedValue({ atMs: 0, failures: [], unread: [] })
  const read = vi.spyOn(users, 'readAuthOn').mockResolvedValue(emptyAuth)
  const context = { cluster: watched, signal: new AbortController().signal } as ObserveContext
  const refresh = () => readForStatus(context, authOf({}), undefined, { hosts: new Map() })
  const first = await refresh()
  expect(first).toHaveProperty('differences')
  expect(await refresh()).toBe(first)
  expect(read).toHaveBeenCalledOnce()
})
