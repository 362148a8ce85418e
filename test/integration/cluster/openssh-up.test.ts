import { expect, onTestFinished, test } from 'vitest'

import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { expectDone, summaryOf } from '../support/run-events.ts'
import { newSite } from '../support/site.ts'

test.each<['deploy' | 'ops', NodeName[]]>([
  ['deploy', ['node1', 'node2', 'node3']],
  ['ops', ['node1']],
])(
  'up with the installed ssh as %s forms a cluster in which the built-in SSH client finds nothing to change',
  async (user, hosts) => {
    await labReset(hosts)
    const site = await newSite({ nodes: hosts, user })
    onTestFinished(() => site.remove())
    site.edit({ ssh: { ...site.inventory.ssh, transport: 'openssh' } })
    await expectDone(site.run('up'))
    await hostOutput('node1', 'etcdctl endpoint health --cluster')
    for (const transport of ['openssh', 'ssh2'] as const) {
      site.edit({ ssh: { ...site.inventory.ssh, transport } })
      const again = await site.run('up')
      expect(again.code, again.stdout).toBe(0)
      expect(summaryOf(again)).toMatchObject({ changed: [], restarted: [] })
    }
    await expectDone(site.run('status'))
  },
)
