import { expect, test, vi } from 'vitest'

import { findSources, type SourceSearch } from '#features/recovery/recover/sources.ts'
import * as survivors from '#features/recovery/recover/survivors.ts'
import type { Session } from '#session/session.ts'
import { cluster, memberDirectories, stopped } from '../../../observe/samples.ts'

test.each([
  ['an empty database', 1, []],
  ['data', 7, ['node2']],
  ['a database that cannot be read', undefined, ['node2']],
])('after an unfinished restore, a possible learner with %s', async (_, revision, sources) => {
  vi.spyOn(survivors, 'revisionInFile').mockResolvedValue(revision)
  const on = { ...stopped(cluster(), 'node2'), files: memberDirectories() }
  const search = {
    observed: { hosts: new Map([['node2', on]]) },
    clusterId: 'old',
    attempts: [{ clusterId: 'new', survivors: [], onHost: { host: 'node1' } }],
  } as unknown as SourceSearch
  const session = { cluster: cluster(), connections: new Map(), emit: () => {} } as unknown as Session
  expect((await findSources(session, search)).map(({ name }) => name)).toEqual(sources)
})
