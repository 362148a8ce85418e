import { expect, test } from 'vitest'

import { isSameSshTarget } from '#features/members/suspended.ts'
import { cluster } from '../../observe/samples.ts'

const { ssh } = cluster().nodes[0]!
const behind = (host: string) => ({ ...ssh, jump: [{ ...ssh, host }] })

test.for([
  ['user', { ...behind('bastion1'), user: 'other' }, true],
  ['port', { ...behind('bastion1'), port: 2203 }, false],
  ['jump host', behind('bastion2'), false],
] as const)('whether an SSH address with another %s is the same host', ([, other, isSame]) => {
  expect(isSameSshTarget(behind('bastion1'), other)).toBe(isSame)
})
