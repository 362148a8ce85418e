import { expect } from 'vitest'

import { hostOutput, type NodeName } from '../../lab/lab.ts'

/** Expects that no process and no unit of etcd is left on the host, but its data. */
export async function expectCleanedUp(host: NodeName): Promise<void> {
  const leftovers = await hostOutput(
    host,
    `ls -d /etc/etcd* /opt/etcd* /usr/local/bin/etcd?tl /etc/systemd/system/etcd.service /var/lib/etcd-deploy \\
       /etc/systemd/system/multi-user.target.wants/etcd.service 2>/dev/null
     pgrep -x etcd; ls -A /var/lib/etcd; systemctl show etcd -p LoadState,ActiveState`,
  )
  expect(leftovers, host).toMatch(/^(member\.\d{4}-\d\d-\d\dT\d{6}Z\n)+LoadState=not-found\nActiveState=inactive\n$/)
}
