import { lab } from '../test/lab/hosts.ts'
import { mustRun, run } from '../test/lab/process.ts'

/** Limits the rate from the controller to all hosts together. The kernel does it, which costs less CPU than a relay. */
export async function shape(mbitPerS: number): Promise<() => Promise<void>> {
  const device = ['dev', lab.LAB_BRIDGE, 'root']
  await mustRun('tc', [
    'qdisc',
    'replace',
    ...device,
    'tbf',
    'rate',
    `${mbitPerS}mbit`,
    'burst',
    '1mb',
    'latency',
    '50ms',
  ])
  return async () => void (await run('tc', ['qdisc', 'del', ...device]))
}
