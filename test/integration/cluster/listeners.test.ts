import { describe, expect, onTestFinished, test } from 'vitest'

import type { NodeOptions } from '#inventory/define.ts'
import { hostOutput, labHost, labReset, onHost, spareAddress, type NodeName } from '../../lab/lab.ts'
import { expectDone, eventText } from '../support/run-events.ts'
import { newSite } from '../support/site.ts'
import { clientLeaf } from '../support/store.ts'

const hosts = ['node1', 'node2', 'node3'] as const
const at = (host: NodeName): string => labHost(host).address

describe('a new cluster', () => {
  test(
    'keeps other listeners and allowed names through the commands that change it',
    { timeout: 350_000 },
    async () => {
      await labReset([...hosts])
      const [second, moved] = [spareAddress(60), spareAddress(61)]
      await hostOutput('node1', `ip addr add ${second}/32 dev eth0; ip addr add ${moved}/32 dev eth0`)
      const site = await newSite({ nodes: hosts, tls: { mode: 'off' }, backup: { every: '1d' } })
      onTestFinished(() => site.remove())
      const nodes: Record<string, NodeOptions> = {
        node1: { address: at('node1'), client: { listen: [at('node1'), second], loopback: 'http' } },
        node2: { address: at('node2'), client: { loopback: false } },
        node3: { address: at('node3'), client: { listen: '127.0.0.1', advertise: '127.0.0.1' } },
      }
      const settings = { 'peer-cert-allowed-cn': 'etcd-peer', 'client-cert-allowed-hostname': 'app.test' }
      site.edit({ nodes, settings, tls: { mode: 'off', clientCertAuth: false } })
      await expectDone(site.run(['up', '--yes']))
      await expectDone(site.run(['tls enable', '--yes', '--no-pause']))
      await expectDone(site.run(['change-ip', '--map', `${second}=${moved}`, '--yes']))
      await expectDone(site.run(['member replace', 'node3', '--yes']))
      expect(await Promise.all(hosts.map(clientSockets))).toEqual([
        [`${at('node1')}:2379`, `${moved}:2379`, '127.0.0.1:2379'],
        [`${at('node2')}:2379`],
        ['127.0.0.1:2379'],
      ])
      await hostOutput('node1', '/opt/etcd/bin/etcdctl --endpoints http://127.0.0.1:2379 put a b')
      for (const host of hosts) await hostOutput(host, 'etcdctl snapshot save /root/now.db')
      await expectDone(site.run(['backup now']))
      await expectDone(site.run(['status', '--deep']))
      await expectDone(site.run(['plan', '--detailed-exitcode']))
    },
  )

  test(
    'at localhost listens only there, and revokes the serial numbers of its inventory',
    { timeout: 150_000 },
    async () => {
      await labReset(['node1'])
      const site = await newSite({ nodes: ['node1'] })
      onTestFinished(() => site.remove())
      const node1 = { address: 'localhost', ssh: { host: at('node1') } }
      const tls = { ipAddresses: false, clients: { app: { cn: 'app' } } }
      site.edit({ nodes: { node1 }, tls })
      await expectDone(site.run(['up', '--yes']))
      expect(await clientSockets('node1')).toEqual(['127.0.0.1:2379'])
      await hostOutput('node1', 'etcdctl snapshot save /root/now.db')

      // As earlier releases have set it up.
      site.edit({ nodes: { node1: { ...node1, client: { listen: '0.0.0.0' } } } })
      await expectDone(site.run(['up', '--yes', '--allow-downtime']))
      site.edit({ nodes: { node1 } })
      const plan = await site.run(['plan', '--detailed-exitcode'])
      expect([plan.code, eventText(plan)]).toEqual([0, expect.stringContaining('listens on all addresses')])

      const app = await clientLeaf(site, 'app')
      await hostOutput('node1', 'cat >/root/app.crt', app.certificate.pem)
      await hostOutput('node1', 'cat >/root/app.key', app.key.reveal())
      await hostOutput('node1', 'cp /etc/etcd/tls/peer.* /root/')
      expect(await isAccepted('peer')).toBe(true)
      // A rotation revokes the previous certificates of members, but not those of clients.
      await expectDone(site.run(['rotate-certs', '--yes']))
      expect([await isAccepted('peer'), await isAccepted('app')]).toEqual([false, true])

      site.edit({ tls: { ...tls, revoked: [app.serial] } })
      expect((await site.run(['plan', '--detailed-exitcode'])).code).toBe(4)
      await expectDone(site.run(['up', '--yes']))
      expect(await isAccepted('app')).toBe(false)
      await expectDone(site.run(['plan', '--detailed-exitcode']))
    },
  )
})

async function clientSockets(host: NodeName): Promise<string[]> {
  return ((await hostOutput(host, 'ss -Hltn')).match(/\S+:2379\b/g) ?? []).toSorted()
}

/** Whether the member on node1 accepts the certificate /root/NAME.crt. */
async function isAccepted(name: string): Promise<boolean> {
  const files = `--cacert /etc/etcd-admin/ca.crt --cert /root/${name}.crt --key /root/${name}.key`
  return (await onHost('node1', `etcdctl ${files} get a`)).code === 0
}
