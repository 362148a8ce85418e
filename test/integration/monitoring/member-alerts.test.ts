import { expect, test } from 'vitest'

import { cutPort, healPorts, hostOutput, labHost } from '../../lab/lab.ts'
import { openGateway } from '../support/gateway.ts'
import { patiently } from './prometheus.ts'
import { hosts, watchedCluster } from './watched-cluster.ts'

/** Replaces the ranges of several minutes, which rules.test.ts checks. It holds at most two probes of a working link. */
const window = '[20s]'

test(
  'the alerts of elections, a failed link, a slow peer, a stopped member and quorum loss',
  { timeout: 480_000 },
  async ({ skip }) => {
    // Prometheus reaches each member at another port.
    const nodes = {
      node1: {
        address: labHost('node1').address,
        settings: { 'listen-metrics-urls': `http://${labHost('node1').address}:2382` },
      },
      node2: { address: labHost('node2').address, settings: { 'listen-metrics-urls': 'http://0.0.0.0:2381' } },
      node3: { address: labHost('node3').address, settings: { 'listen-metrics-urls': 'http://0.0.0.0:2383' } },
    }
    const { site, rules, query, alerts, expectOnly, expectAlerts } = await watchedCluster(skip, { nodes })
    await expectOnly()
    // Only the leader accepts the command, so the role goes round.
    for (const [index, host] of [...hosts, ...hosts, ...hosts].entries())
      await hostOutput(
        host,
        `etcdctl move-leader $(etcdctl member list | grep ${hosts[(index + 1) % 3]} | cut -d, -f1) || :`,
      )
    await expectOnly('etcdHighNumberOfLeaderChanges')

    // The link fails in one direction.
    await cutPort('node1', 2380, 'out')
    const links = async (): Promise<string[]> =>
      (await alerts(window)).filter((name) => name.startsWith('etcdPeerLinkDown'))
    await expect.poll(links, patiently).toEqual(['etcdPeerLinkDown node1 node2', 'etcdPeerLinkDown node1 node3'])
    // The old connections still deliver messages, until they are reset.
    await hostOutput(
      'node1',
      'iptables -w -I LAB_OUT -p tcp --dport 2380 -j ACCEPT; iptables -w -I LAB_OUT -p tcp --dport 2380 ! --tcp-flags RST RST -j REJECT --reject-with tcp-reset',
    )
    const critical = rules.findLast(({ alert }) => alert === 'etcdPeerLinkDown')?.expr.replaceAll('[2m]', window) ?? ''
    await expect.poll(() => query(critical), patiently).toHaveLength(2)
    await healPorts('node1')
    await expect.poll(links, patiently).toEqual([])

    // Not every kernel can delay packets, so the peer itself answers late.
    const stutter = 'while systemctl kill -s STOP etcd; do sleep 1.7; systemctl kill -s CONT etcd; sleep 0.1; done'
    await hostOutput(
      'node3',
      `systemd-run -p RuntimeMaxSec=160 -p 'ExecStopPost=systemctl kill -s CONT etcd' -u stutter sh -c '${stutter}'`,
    )
    await expectAlerts(['etcdMemberCommunicationSlow node1'], window)
    await hostOutput('node3', 'systemctl stop stutter')

    const ofQuorum = async (): Promise<string[]> =>
      (await alerts('[5s]')).filter((name) => /Members|NoLeader/.test(name))
    await expect.poll(ofQuorum, patiently).toEqual([])
    await hostOutput('node3', 'systemctl stop etcd')
    await expect.poll(ofQuorum, patiently).toEqual(['etcdMembersDown'])
    await hostOutput('node2', 'systemctl stop etcd')
    await expectAlerts(['etcdInsufficientMembers', 'etcdNoLeader node1'])
    const post = await openGateway(site)
    await Promise.allSettled(Array.from({ length: 300 }, () => post('kv/put', { key: 'a2V5' })))
    await expectAlerts(['etcdHighNumberOfFailedProposals node1'], '[30s]')
  },
)
