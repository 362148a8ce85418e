import { expect, test } from 'vitest'

import { nodeNamed } from '#inventory/find-node.ts'
import { withoutNode } from '#inventory/without-node.ts'
import { memberFailure } from '#steps/scripts/startup-failure.ts'
import { cluster } from '../observe/samples.ts'

const three = cluster()
const two = withoutNode(three, 'node3')

function adviceOf(journal: string, { of = three, hadQuorum = true, isNew = false, state = 'failed' } = {}): string {
  const explain = memberFailure(of, nodeNamed(of, 'node2'), 'start', hadQuorum, { isNew })
  const stdout = `#@ report\nActiveState=${state}\n#@ journal\n${journal}`
  return [explain({ stdout, stderr: '', code: 1 }).next].flat().join('\n')
}

test.each([three, two])('a new member with damaged data is removed and added again', (of) => {
  const advice = adviceOf('invalid database', { of, isNew: true })
  expect(advice).toMatch(/check the disk[^]*member remove node2.*member add node2/)
  expect(advice).not.toMatch(/quorum|recover|member replace/)
})

test('a new member is not restarted, which its operation would refuse', () => {
  expect(adviceOf('', { state: 'activating' })).toContain('restart --on')
  expect(adviceOf('', { state: 'activating', isNew: true })).not.toContain('restart --on')
})

test('a member is replaced if the others have a quorum without it', () => {
  expect(adviceOf('invalid database')).toMatch(/^let it copy .* member replace node2\n/)
})

test.each([
  ['the members have started together', { hadQuorum: false }],
  ['it is one of two', { of: two }],
])('the advice claims nothing about the quorum if %s', (_, situation) => {
  expect(adviceOf('invalid database', situation)).toMatch(/whether the others have a quorum.*member replace.*recover/)
})

test('findmnt gets a directory, as the file does not exist', () => {
  expect(adviceOf('open /var/lib/etcd/.touch: read-only file system')).toContain('findmnt -T /var/lib/etcd on')
})
