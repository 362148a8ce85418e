import { expect, test } from 'vitest'

import { hostOutput } from '../../lab/lab.ts'
import { untilLeaderless } from '../support/lost-hosts.ts'
import { advised, expectEnd } from '../support/restores.ts'
import { expectDone } from '../support/run-events.ts'
import { deployClusterOn, database, readKeysOn, long, loseHosts, lost, put, recover, three } from './lost-quorum.ts'

test('a survivor that is damaged before the resumed run does not replace its good copy', long, async () => {
  const site = await deployClusterOn(three)
  await put('node1', 'kept')
  await loseHosts(lost)
  await untilLeaderless('node1')
  const command = [...recover, '--from', 'node1']
  await site.run(command, { killAfter: '"change-end".*restore the snapshot' })
  await hostOutput('node1', `dd if=/dev/zero of=${database} bs=4096 seek=2 count=40 conv=notrunc`)

  const refused = await expectEnd(site.run(command), 3, /has prepared on node1[^:]*: revision \d+, 1 key/)
  await expectDone(site.run([...advised(refused, /--from \S+\.db/), '--yes']))
  expect(await readKeysOn('node1')).toEqual(['kept'])
})
