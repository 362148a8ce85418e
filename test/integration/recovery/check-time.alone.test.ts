import { expect, onTestFinished, test } from 'vitest'

import { cutPort, hostOutput, type NodeName } from '../../lab/lab.ts'
import { newCluster } from '../support/new-cluster.ts'
import { long } from './lost-quorum.ts'

const others: NodeName[] = ['node2', 'node3', 'node4', 'node5']

test('the check before a start takes at most 0.1 s among healthy peers, and 2 s among dead ones', long, async () => {
  const site = await newCluster(['node1', ...others])
  onTestFinished(() => site.remove())
  const healthy = await checkTimesMs(21)
  await Promise.all(others.map((host) => cutPort(host, 2380)))
  const dead = await checkTimesMs(3)
  console.log(`among 4 healthy peers: ${healthy.join(' ')} ms; among dead ones: ${dead.join(' ')} ms`)
  expect(healthy[10]).toBeLessThan(100)
  expect(dead[1]).toBeLessThan(2000)
  expect(dead[0]).toBeGreaterThan(1000)
})

/** Lets systemd run the command of the member's unit, with its settings and priority. Returns the times, sorted. */
async function checkTimesMs(runs: number): Promise<number[]> {
  const output = await hostOutput(
    'node1',
    `{ echo '[Service]'; echo Type=oneshot; echo RemainAfterExit=yes
       grep -E '^(EnvironmentFile|Nice)=|refuse-if-replaced' /etc/systemd/system/etcd.service | sed s/^ExecStartPre/ExecStart/
     } | sed '1i [Unit]\\nStartLimitIntervalSec=0' >/run/systemd/system/check.service; systemctl daemon-reload
     for run in $(seq ${runs}); do
       systemctl restart check; systemctl show check -p ExecMainStartTimestampMonotonic -p ExecMainExitTimestampMonotonic --value | xargs
     done`,
  )
  const times = output
    .trim()
    .split('\n')
    .map((line) => line.split(' ').map(Number))
  return times.map(([start = 0, exit = 0]) => Math.round((exit - start) / 1000)).toSorted((a, b) => a - b)
}
