import { expect, test } from 'vitest'

import { DeployError } from '#base/errors.ts'
import { unreachableError } from '#host/ssh-config/reach.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'
import { cluster } from '../observe/samples.ts'

const ofNode = (code: string) => unreachableError('node1', '10.0.0.1', 22, Object.assign(new Error(code), { code }))

test.each([
  ['ssh-refused', ofNode('ECONNREFUSED')],
  ['ssh-name-unknown', ofNode('ENOTFOUND')],
  ['ssh-unreachable', ofNode('EHOSTUNREACH')],
  ['ssh-unreachable', Object.assign(new Error('of Node.js'), { code: 'EPIPE' })],
  ['refused', new DeployError({ message: 'a failure without a code' })],
])('a host that a new cluster needs is a refusal with the code %s: %s', (code, error) => {
  const hosts = new Map([['node1', { kind: 'unreachable' as const, error }]])
  const problems = unreachableProblems(cluster().nodes[0]!, { hosts }, { forming: true })
  expect(problems).toMatchObject([{ error: { code, exitCode: 3 } }])
})
