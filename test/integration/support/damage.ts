import { expect } from 'vitest'

import { hostOutput, type NodeName } from '../../lab/lab.ts'

export const rightValue = 'value-of-the-majority'

export async function writeRightValue(): Promise<void> {
  await hostOutput('node1', `etcdctl put damaged ${rightValue}`)
}

/**
 * Changes that value in a copy of the database while the member is stopped. bbolt has no checksums of values. With
 * `starts`, this one start skips etcd's corruption check, like a member whose disk fails while it runs.
 */
export async function damage(host: NodeName, { starts = true } = {}): Promise<void> {
  const wrong = `value-of-${host}`.padEnd(rightValue.length, '-')
  const db = '/var/lib/etcd/member/snap/db'
  expect(await valueOn(host)).toBe(rightValue)
  await hostOutput(
    host,
    `systemctl stop etcd && LC_ALL=C sed s/${rightValue}/${wrong}/g ${db} >/tmp/db && cat /tmp/db >${db} && rm /tmp/db`,
  )
  if (!starts) return void (await hostOutput(host, 'systemctl start --no-block etcd'))
  const env = '/etc/etcd/etcd.env'
  const skipCheck = String.raw`s/(InitialCorruptCheck=|INITIAL_CORRUPT_CHECK=.?)true/\1false/`
  await hostOutput(
    host,
    `cp -p ${env} /tmp/env && sed -E '${skipCheck}' /tmp/env >${env} && systemctl start --no-block etcd`,
  )
  await untilPrinted(host, readValue, wrong)
  await hostOutput(host, `cat /tmp/env >${env} && rm /tmp/env`)
}

async function valueOn(host: NodeName): Promise<string> {
  return (await hostOutput(host, readValue)).trim()
}

export async function untilCorrupt(): Promise<void> {
  await untilPrinted('node1', 'etcdctl alarm list', 'CORRUPT')
}

export async function expectRepaired(hosts: readonly NodeName[]): Promise<void> {
  for (const host of hosts) expect(await valueOn(host), host).toBe(rightValue)
  expect(await hostOutput('node1', 'etcdctl alarm list && etcdctl put writes again')).toBe('OK\n')
}

/** The fault tests run without vitest's runner, which `vi.waitFor` needs. */
async function untilPrinted(host: NodeName, command: string, text: string): Promise<void> {
  await hostOutput(host, `timeout 90 sh -c 'until ${command} | grep -qF ${text}; do sleep 1; done'`)
}

const readValue = 'etcdctl --endpoints=https://127.0.0.1:2379 get damaged --print-value-only'
