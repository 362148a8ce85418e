import { expect, test } from 'vitest'

import type { OperationRecord } from '#engine/operation.ts'
import { duringTlsEnable } from '#features/recovery/restore/paused-tls.ts'
import { beginOperation } from '#session/operation/record.ts'
import { away, cluster, host } from '../../observe/samples.ts'

const of = cluster({ tls: { mode: 'mutual' } })
const urls = { both: 'http://10.0.0.1:2379,https://10.0.0.1:2379', tls: 'https://10.0.0.1:2379' }
const enabling = beginOperation({ name: 'tls enable', args: {}, finish: '' })
const recovery = beginOperation({ name: 'recover', args: {}, finish: '' }, enabling)

test.each<[string, (keyof typeof urls | 'away')[], OperationRecord, boolean]>([
  ['all survivors accept http', ['both', 'both', 'away'], enabling, true],
  ['one has closed http', ['both', 'tls', 'away'], enabling, false],
  ['no host shows it', ['away', 'away', 'away'], enabling, false],
  ['the interrupted recovery has kept http', ['away', 'away', 'away'], recovery, true],
  ['only a host claims that', ['tls', 'away', 'away'], { ...recovery, claimed: true }, false],
])('a restore during tls enable, if %s', (_, states, unfinished, keepsHttp) => {
  const hosts = states.map((state, index) => {
    const name = `node${index + 1}`
    if (state === 'away') return [name, away] as const
    const process = { executable: '', upS: 1, environment: { ETCD_LISTEN_CLIENT_URLS: urls[state] } }
    return [name, host(of, name, { process })] as const
  })
  const before = { observed: { hosts: new Map(hosts) }, resumedRecord: undefined, unfinished, suspended: enabling }
  const { found, asRestored } = duringTlsEnable(of, before)
  expect(asRestored(of).tls.plain).toEqual(keepsHttp ? { peers: false, clients: true } : undefined)
  expect(found.suspended).toBe(keepsHttp ? enabling : undefined)
})
