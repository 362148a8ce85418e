import { expect, test } from 'vitest'

import { converge } from '#engine/run.ts'
import { fewHosts, renewing } from './few-hosts.ts'

/** Changes one host in each wave. Returns the hosts that were read after the locks were taken. */
async function readingsOf(how: Parameters<typeof renewing>[0]): Promise<string[]> {
  const hosts = fewHosts(['a', 'b'])
  const readings: string[] = []
  const { probes } = hosts.provider
  hosts.provider.probes = (host, when) => {
    if (when !== undefined) readings.push(host)
    return probes(host, when)
  }
  const stage = renewing(how)
  const steps = stage.steps.map((step): typeof step => ({ ...step, next: (...of) => step.next(...of).slice(0, 1) }))
  const { observed } = await converge([{ ...stage, steps }], hosts.provider, hosts.context)
  expect([...observed.values()]).toEqual(['new', 'new'])
  expect(hosts.commands.filter((command) => command.startsWith('change'))).toEqual(['change a', 'change b'])
  return readings
}

test('a host is read after its change, and all are read at the end', async () => {
  expect(await readingsOf({})).toEqual(['a', 'b', 'a'])
})

test('between changes that test themselves no host is read, but all are read at the end', async () => {
  expect(await readingsOf({ testsItself: true })).toEqual(['b', 'a'])
})

test('all hosts are read before a stop, even if the change tests itself', async () => {
  expect(await readingsOf({ testsItself: true, takesDown: true })).toEqual(['a', 'b', 'b', 'a'])
})
