import { expect, test } from 'vitest'

import { missingDataError } from '#preflight/data/missing.ts'
import { cluster, etcd, host, memberDirectories, stopped } from '../../observe/samples.ts'

const of = cluster()
const files = memberDirectories()

test.each([
  ['voter', 'etcd-deploy member replace node1'],
  ['learner', 'etcd-deploy recover'],
])('without a leader, a wiped member beside a voter and a %s leads to %s', (role, command) => {
  const leaderless = (name: string, isLearner: boolean) =>
    host(of, name, {
      files,
      etcd: etcd(of, name, { healthy: false, members: undefined }, { leader: undefined, isLearner }),
    })
  const node1 = stopped(of, 'node1')
  const hosts = new Map(
    Object.entries({ node1, node2: leaderless('node2', false), node3: leaderless('node3', role === 'learner') }),
  )
  expect(missingDataError(of, 'node1', node1, { observed: { hosts } })[0]?.error.next.at(-1)).toContain(command)
})
