import { expect, test } from 'vitest'

import { rotateCa, withLocalNames } from '../../../../../playbooks/rotate-ca.ts'
import { desiredState } from '../../../desired/samples.ts'
import { cluster, host } from '../../../observe/samples.ts'

test('a rotation with a signer is not finished while a host lacks that script', () => {
  const of = cluster({ tls: { mode: 'mutual', signer: { ca: 'ca.pem' } } })
  const observed = { hosts: new Map(of.nodes.map(({ name }) => [name, host(of, name, { files: new Map() })])) }
  const desired = desiredState(of, observed, { kind: 'formed', token: 't', clusterId: 'cc' })
  const { stages } = withLocalNames({
    ...rotateCa,
    stages: rotateCa.stages.map((each) => ({ ...each, reached: () => true })),
  })
  expect(stages.map((stage) => stage.reached(desired, observed))).toEqual([true, true, false])
})
