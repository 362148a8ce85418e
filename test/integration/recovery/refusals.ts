import { expect } from 'vitest'

import { replacedMessage } from '#deployed/service/replaced-check.ts'
import { hostOutput, onHost, type NodeName } from '../../lab/lab.ts'

/** Waits until the member has refused to start, because its cluster was replaced. */
export async function expectRefuses(host: NodeName): Promise<void> {
  const journal = (): Promise<string> => hostOutput(host, 'journalctl -u etcd -n 20 -o cat')
  await expect.poll(journal, { timeout: 60_000, interval: 500 }).toContain(replacedMessage)
  expect((await onHost(host, 'pgrep -x etcd')).stdout).toBe('')
}

/** Leaves the host as a release without that check has set it up. */
export async function removeCheck(host: NodeName): Promise<void> {
  await hostOutput(
    host,
    `sed -i /refuse-if-replaced/d /etc/systemd/system/etcd.service
     rm /var/lib/etcd-deploy/etcd/refuse-if-replaced.sh; systemctl daemon-reload`,
  )
}
