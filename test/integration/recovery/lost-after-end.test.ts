import { join } from 'node:path'

import { expect, test } from 'vitest'

import { hostOutput } from '../../lab/lab.ts'
import { expectEnd } from '../support/restores.ts'
import { eventText, expectDone } from '../support/run-events.ts'
import { deployClusterOn, long, loseHosts, put, readKeysOn, three } from './lost-quorum.ts'

test('a host that dies after the end of the old cluster is remembered, and can join again', long, async () => {
  const site = await deployClusterOn(three)
  await put('node1', 'early')
  const file = join(site.folder, 'early.db')
  await expectDone(site.run(['snapshot save', file]))
  const restore = ['snapshot restore', '--replace', file, '--yes']

  const stopped = await site.run(restore, { killAfter: '"change-end".*stop and disable', signal: 'SIGINT' })
  expect([stopped.code, eventText(stopped)]).toEqual([130, expect.stringContaining('the cluster may not serve')])
  await expectEnd(site.run(['snapshot restore', '--abort']), 0, /would not start at boot.*no data was replaced/s)
  await expectDone(site.run('up'))

  expect((await site.run(restore, { killAfter: '"wave".*(install|move the new data)' })).signal).toBe('SIGKILL')
  const showNode3 = await loseHosts(['node3'])
  await expectDone(site.run([...restore, '--gone', 'node3']))
  await showNode3()
  expect((await site.run('status')).stdout).toContain('member remove node3')
  await expectDone(site.run(['member remove', 'node3', '--yes']))
  expect(await hostOutput('node3', '[ ! -e /etc/etcd ] || find /etc/etcd -name "*.key"')).toBe('')

  site.edit({})
  await expectDone(site.run(['member add', 'node3', '--yes']))
  expect(await readKeysOn('node3')).toEqual(['early'])
})
