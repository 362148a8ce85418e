import { expect, test } from 'vitest'

import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { untilLeaderless } from '../support/lost-hosts.ts'
import { eventText, expectDone } from '../support/run-events.ts'
import { deployClusterOn, long, loseHosts, lost, recover, three } from './lost-quorum.ts'

test(
  'a dead node that has got a new host keeps its place and its delivery, and is told from the old one',
  long,
  async () => {
    const app = { cn: 'app', deliver: { to: ['node2'], directory: '/etc/app' } }
    const site = await deployClusterOn(three, { tls: { clients: { app } } })
    await labReset(['node4'])
    await loseHosts(lost)
    await untilLeaderless('node1')
    site.edit({ nodes: { ...site.inventory.nodes, node2: { address: labHost('node4').address } } })

    const unconfirmed = await site.run(recover.slice(0, -1))
    expect(unconfirmed.code, eventText(unconfirmed)).toBe(3)
    expect(unconfirmed.stdout).toContain('The inventory will no longer have node3.')
    await expectDone(site.run(recover))
    expect(await hostOutput('node4', 'ls /etc/app')).toContain('app.crt')

    const removal = await site.run(['member remove', 'node2'])
    expect(removal.code, eventText(removal)).toBe(3)
    expect(removal.stdout).toContain(`etcd-deploy member remove ${labHost('node2').address}`)
  },
)
