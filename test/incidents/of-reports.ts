import { setTimeout as sleep } from 'node:timers/promises'

import { damage, writeRightValue } from '../integration/support/damage.ts'
import { expectDone } from '../integration/support/run-events.ts'
import { cutPort, healPorts } from '../lab/faults.ts'
import { hostOutput, labHost, type NodeName } from '../lab/lab.ts'
import { labRelease } from '../lab/releases/versions.ts'
import type { Incident } from './incident.ts'
import { compact } from './of-clients.ts'
import { put, type Scene } from './scene.ts'

const data = '/var/lib/etcd'
const start = 'systemctl start --no-block etcd'
const setAside = `systemctl stop etcd; cp -a ${data}/member /root/member`
const restore = `systemctl stop etcd; rm -r ${data}/member; mv /root/member ${data}/; systemctl start etcd`

/** A program on node3 that opens a new connection to this member for each request. */
function callAgainAndAgain(scene: Scene, host: NodeName): Promise<void> {
  const tls = '--cacert /etc/etcd-admin/ca.crt --cert /etc/etcd-admin/admin.crt --key /etc/etcd-admin/admin.key'
  const get = `/opt/etcd/bin/etcdctl --endpoints https://${labHost(host).address}:2379 ${tls} --command-timeout 2s get a`
  return scene.job('node3', 'report', `while :; do ${get}; sleep 1; done`)
}

/** Incidents after the pattern of public reports. */
export const ofReports: Record<string, Incident> = {
  // https://github.com/etcd-io/etcd/pull/4638: a client reads at a revision that another one has compacted.
  'compacted-reads': {
    expected: ['requests-refused node2'],
    async provoke(scene) {
      const kv = await scene.kv('node2')
      const { revision } = await kv.head()
      await sleep(1000)
      await compact(scene)
      scene.repeat({}, () => kv.range({ key: Buffer.from('/shop/carts/1') }, { revision }))
      await sleep(5000)
    },
  },
  // https://github.com/kubernetes-retired/kube-aws/issues/190: a firewall lets peers in, but not clients.
  'closed-client-port': {
    expected: ['port-blocked node2'],
    async provoke(scene) {
      await cutPort('node2', 2379, 'in')
      scene.atEnd(() => healPorts('node2'))
      await callAgainAndAgain(scene, 'node2')
      await sleep(5000)
    },
  },
  // https://github.com/etcd-io/etcd/issues/15949: a renewal copies the certificate of one member to another.
  'copied-certificate': {
    expected: ['client-rejected node2'],
    async provoke(scene) {
      const files = 'cd /etc/etcd/tls; for file in server.crt server.key; do'
      const archive = await hostOutput('node1', 'tar -C /etc/etcd/tls -c server.crt server.key | base64 -w0')
      await scene.change(
        'node2',
        `${files} cp -a $file /root/; done; echo ${archive} | base64 -d | tar -x`,
        `${files} cp -a /root/$file .; done`,
      )
      await callAgainAndAgain(scene, 'node2')
      await sleep(8000)
    },
  },
  // https://github.com/etcd-io/etcd/issues/12930: only root can read the key, so etcd does not start.
  'unreadable-key': {
    expected: ['member-crashed node2'],
    async provoke(scene) {
      await scene.change(
        'node2',
        `chown root /etc/etcd/tls/server.key; systemctl stop etcd; ${start}`,
        'chown etcd /etc/etcd/tls/server.key; systemctl restart etcd',
      )
      await sleep(8000)
    },
  },
  // https://github.com/etcd-io/etcd/issues/11488: the write-ahead log is damaged after a hard reboot.
  'damaged-wal': {
    expected: ['member-crashed node3'],
    async provoke(scene) {
      const find = `wal=$(ls ${data}/member/wal/*.wal | tail -1); at=$(grep -abo /shop/carts $wal | sed 's/:.*//;q')`
      const overwrite = `${find}; printf X | dd of=$wal bs=1 seek=$at conv=notrunc`
      await scene.change('node3', `systemctl kill -s KILL etcd; ${setAside}; ${overwrite}; ${start}`, restore)
      await sleep(8000)
    },
  },
  // https://github.com/etcd-io/etcd/issues/6181: a member is set up again as a cluster of its own, and was not removed.
  'own-cluster': {
    expected: ['other-cluster node3'],
    async provoke(scene) {
      const env = '/etc/etcd/etcd.env'
      const mark = '/var/lib/etcd-deploy/etcd/ready/was-ready'
      const alone = `ETCD_INITIAL_CLUSTER=node3=https://${labHost('node3').address}:2380\nETCD_INITIAL_CLUSTER_STATE=new`
      await scene.change(
        'node3',
        `${setAside}; cp -a ${env} /root/; rm -r ${data}/member ${mark}; echo '${alone}' >>${env}; ${start}`,
        `cp -a /root/etcd.env ${env}; ${restore}`,
      )
      await sleep(8000)
    },
  },
  // https://github.com/etcd-io/etcd/issues/12723: the common name of a client's certificate is no user of etcd.
  'unknown-user': {
    expected: ['requests-refused node2'],
    async provoke(scene) {
      const users =
        'for user in root admin shop; do etcdctl user add $user:planted-password; etcdctl user grant-role $user root; done'
      await scene.change(
        'node1',
        `etcdctl role add root; ${users}; etcdctl auth enable`,
        'etcdctl --user root:planted-password auth disable',
      )
      const kv = await scene.kv('node2')
      scene.repeat({}, () => kv.range({ key: Buffer.from('/invoices/paid/1') }))
      scene.repeat({}, () => put(kv, '/invoices/paid/1', 100))
      await sleep(5000)
    },
  },
  // https://github.com/etcd-io/etcd/issues/10015: a script removes a member without the knowledge of its operator.
  'removed-member': {
    expected: ['member-down node3'],
    cluster: { version: labRelease['3.5'] },
    async provoke() {
      // etcd removes a member only after all voters have been connected for 5 s.
      await sleep(3000)
      await hostOutput('node1', `etcdctl member remove $(etcdctl member list | grep ' node3,' | cut -d, -f1)`)
      await sleep(8000)
    },
  },
  // https://github.com/Azure/acs-engine/issues/382: other files fill the disk of the data.
  'full-disk': {
    expected: ['disk-full node3'],
    cluster: {},
    prepare: () =>
      hostOutput(
        'node3',
        `set -e; ${setAside}; mount -t tmpfs -o size=200m,mode=700,uid=$(id -u etcd) data ${data}; mv /root/member ${data}/; systemctl start etcd`,
      ),
    async provoke(scene) {
      await hostOutput('node3', `cat /dev/zero >${data}/container.log || :`)
      const kv = await scene.kv()
      for (let count = 0; count < 20; count++) await put(kv, `/invoices/scans/${count}`, 100_000)
      await sleep(8000)
    },
  },
  // https://github.com/etcd-io/etcd/issues/14211: the data of one member differs from that of the others.
  'diverged-data': {
    expected: ['alarm'],
    cluster: { settings: { 'corrupt-check-time': '5s' } },
    prepare: writeRightValue,
    provoke: () => damage('node3').then(() => sleep(10_000)),
  },
  // Our own commands remove a member, compact and replace certificates too, which is no incident.
  'own-repairs': {
    expected: [],
    cluster: {},
    async provoke({ site }) {
      await sleep(3000)
      for (const command of ['member replace node3 --yes', 'space --reclaim --yes', 'rotate-certs --yes'])
        await expectDone(site.run(command, { timeoutMs: 400_000 }))
    },
  },
}
