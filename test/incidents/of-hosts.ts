import { setTimeout as sleep } from 'node:timers/promises'

import { filesOf, freezeDisk } from '../lab/disks.ts'
import { cutPort, healPorts, pauseHost, unpauseHost } from '../lab/faults.ts'
import { hostOutput, labHost } from '../lab/lab.ts'
import { labRelease } from '../lab/releases/versions.ts'
import type { Incident } from './incident.ts'
import { fill } from './of-clients.ts'
import { put, type Scene } from './scene.ts'

const dump =
  'for n in 1 2 3 4 5 6 7 8; do while dd if=/dev/zero of=/var/tmp/dump$n bs=256k count=40 oflag=direct status=none; do :; done & done; wait'

function losePackets(scene: Scene): Promise<void> {
  const rule = 'INPUT -p tcp -m multiport --ports 2380 -m statistic --mode random --probability 0.15 -j DROP'
  return scene.change('node3', `iptables -I ${rule}`, `iptables -D ${rule}`)
}

function dumpBesideDataDisk(directory: string, expected: string): Incident {
  return {
    expected: [expected],
    cluster: { onDisks: true },
    async provoke(scene) {
      await scene.job('node2', 'pg-dump', dump.replace('/var/tmp', directory).replace('do :', 'do sleep 2'))
      await scene.throttle('node2', 30, filesOf('node2-data'))
    },
  }
}

function frozen(host: string): Incident {
  const provoke = () => freezeDisk(`${host}-data`, 8)
  return { expected: [`disk-stall ${host}`], cluster: { onDisks: true }, hasEnded: true, provoke }
}

/** Faults of disks, processors, memory and the network. */
export const ofHosts: Record<string, Incident> = {
  'slow-disk': { expected: ['disk-slow node2'], provoke: (scene) => scene.throttle('node2', 10) },
  neighbour: {
    expected: ['disk-neighbour node2'],
    async provoke(scene) {
      await scene.job('node2', 'pg-dump', dump)
      await scene.throttle('node2', 60)
    },
  },
  'disk-stall': {
    expected: ['disk-stall node1'],
    hasEnded: true,
    async provoke(scene) {
      await scene.job('node1', 'pg-dump', dump)
      await scene.throttle('node1', 4)
      await sleep(10_000)
    },
  },
  'paused-leader': {
    expected: ['host-paused node1'],
    hasEnded: true,
    async provoke(scene) {
      await pauseHost('node1')
      scene.atEnd(() => unpauseHost('node1'))
      await sleep(8000)
    },
  },
  'cut-off': {
    expected: ['network-cut node1'],
    hasEnded: true,
    async provoke(scene) {
      await cutPort('node1', 2380)
      scene.atEnd(() => healPorts('node1'))
      await sleep(9000)
    },
  },
  'paused-follower': {
    expected: ['host-paused node3'],
    hasEnded: true,
    async provoke(scene) {
      await pauseHost('node3')
      scene.atEnd(() => unpauseHost('node3'))
      await sleep(20_000)
    },
  },
  'paused-majority': {
    expected: ['host-paused node2', 'host-paused node3'],
    hasEnded: true,
    async provoke(scene) {
      for (const host of ['node2', 'node3'] as const) {
        await pauseHost(host)
        scene.atEnd(() => unpauseHost(host))
      }
      await sleep(15_000)
    },
  },
  'cut-follower': {
    expected: ['network-cut node2'],
    async provoke(scene) {
      await cutPort('node2', 2380)
      scene.atEnd(() => healPorts('node2'))
    },
  },
  'packet-loss': { expected: ['packet-loss node3'], provoke: losePackets },
  'two-causes': {
    expected: ['disk-slow node2', 'packet-loss node3'],
    provoke: (scene) => Promise.all([losePackets(scene), scene.throttle('node2', 10)]),
  },
  'thin-link': {
    expected: ['follower-behind node3'],
    async provoke(scene) {
      const kv = await scene.kv()
      const thin =
        'tc qdisc add dev eth0 root handle 1: htb && tc class add dev eth0 parent 1: classid 1:1 htb rate 1mbit && tc filter add dev eth0 parent 1: protocol ip u32 match ip dst $(getent ahostsv4 node3 | sed "s/ .*//;q") flowid 1:1'
      await scene.change('node1', thin, 'tc qdisc del dev eth0 root')
      scene.repeat({ pauseMs: 20 }, (turn) => put(kv, `/invoices/drafts/${turn % 10}`, 12_000))
      await sleep(8000)
    },
  },
  killed: {
    expected: ['member-crashed node1'],
    hasEnded: true,
    provoke: () => hostOutput('node1', 'systemctl kill -s KILL etcd; sleep 7'),
  },
  'no-quorum': {
    expected: ['member-down node2', 'member-down node3'],
    async provoke(scene) {
      for (const host of ['node2', 'node3'] as const)
        await scene.change(host, 'systemctl stop etcd', 'systemctl start etcd')
    },
  },
  'ended-loss': {
    expected: ['packet-loss node3'],
    hasEnded: true,
    provoke: (scene) => losePackets(scene).then(() => sleep(15_000)),
  },
  'busy-with-slow-disk': {
    expected: ['disk-slow node3'],
    provoke: (scene) => Promise.all([scene.busyClient(), scene.throttle('node3', 20)]),
  },
  'same-disk': dumpBesideDataDisk('/var/lib/etcd', 'disk-neighbour node2'),
  'other-disk': dumpBesideDataDisk('/var/tmp', 'disk-slow node2'),
  'frozen-leader': frozen('node1'),
  'frozen-follower': frozen('node3'),
  'cut-link-3.4': {
    expected: ['network-cut node3'],
    cluster: { version: labRelease['3.4'] },
    hasEnded: true,
    async provoke(scene) {
      const rule = `INPUT -s ${labHost('node1').address} -j DROP`
      await scene.change('node3', `iptables -I ${rule}`, `iptables -D ${rule}`)
      await sleep(12_000)
    },
  },
  'ended-quota-3.4': {
    expected: ['cpu-starved node1'],
    cluster: { version: labRelease['3.4'] },
    hasEnded: true,
    async provoke(scene) {
      await scene.limit('node1', '--cpu-period 100000 --cpu-quota 1000', '--cpu-quota -1')
      await sleep(15_000)
    },
  },
  'stopped-process-3.7': {
    expected: ['host-paused node1'],
    cluster: { version: labRelease['3.7'] },
    hasEnded: true,
    provoke: () => hostOutput('node1', 'systemctl kill -s STOP etcd; sleep 3; systemctl kill -s CONT etcd'),
  },
  'ended-slow-disk-3.7': {
    expected: ['disk-slow node1'],
    cluster: { version: labRelease['3.7'] },
    hasEnded: true,
    provoke: (scene) => scene.throttle('node1', 25).then(() => sleep(15_000)),
  },
  'cpu-quota': {
    expected: ['cpu-starved node2'],
    cluster: { version: labRelease['3.5'] },
    async provoke(scene) {
      await scene.job('node2', 'transcode', 'while :; do :; done', '--nice 15')
      await scene.limit('node2', '--cpu-period 500000 --cpu-quota 50000', '--cpu-quota -1')
    },
  },
  'memory-limit': {
    expected: ['memory-pressure node2'],
    cluster: {},
    prepare: (scene) => fill(scene, 12_000, 10_000),
    async provoke(scene) {
      // The limit leaves room for the heap, but not for the cache of the database.
      const used = Number(
        await hostOutput(
          'node2',
          'sed -n "s/^total_rss //p; s/^anon //p" /sys/fs/cgroup/memory/memory.stat /sys/fs/cgroup/memory.stat 2>/dev/null || :',
        ),
      )
      await scene.limit('node2', `--memory ${used + 90e6} --memory-swap -1`, '--memory 16g --memory-swap -1')
      const kv = await scene.kv('node2', 'shop')
      scene.repeat({ workers: 2, pauseMs: 5 }, (turn) =>
        kv.range({ key: Buffer.from(`/invoices/paid/${(turn * 37) % 120}-${turn % 97}`) }),
      )
    },
  },
}
