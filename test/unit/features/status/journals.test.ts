import { expect, onTestFinished, test } from 'vitest'

import { lastStarts, readJournals } from '#features/status/read.ts'
import type { Host, Script } from '#host/host.ts'
import { cluster, stopped } from '../../observe/samples.ts'
import { putPrograms, runHere, temporaryFolder } from '../../steps/local-script.ts'

const starting = 'Starting etcd.service - etcd member node1 of cluster prod...\n'
const ran = `${starting}dial tcp 10.0.0.2:2380: connection refused\nStopped etcd.service - etcd member node1 of cluster prod.\n`
const crashed = `${starting}panic: assertion failed: Page expected to be: 426\netcd.service: Failed with result 'exit-code'.\n`

test.each([
  ['the present start, not an earlier one that ended normally', ran + starting, starting],
  [
    'also the start before if it failed, as a member that crashes again has logged no cause yet',
    ran + crashed + starting,
    crashed + starting,
  ],
  ['all lines of a member that has run for long', 'dial tcp\n', 'dial tcp\n'],
])('the cause of a problem is searched in %s', (_, journal, expected) => {
  expect(lastStarts(journal)).toBe(expected)
})

test('reads the newest lines of a long journal', async () => {
  const folder = await temporaryFolder(onTestFinished)
  // With --since, journalctl begins with the oldest lines, also if -n limits their number.
  const journalctl =
    'for word; do if [ "$limit" = next ]; then limit=$word; fi; if [ "$word" = -n ]; then limit=next; fi; done; seq 900 | head -n "${limit:-900}"'
  await putPrograms(folder, { journalctl: `limit=; ${journalctl}`, systemctl: ':' })
  const of = cluster()
  const run = async ([script]: readonly Script[]) => ({
    blocks: [await runHere(script as Script, folder)],
    stderr: '',
    durationMs: 1,
  })
  const connections = new Map([['node1', { kind: 'connected' as const, host: { run } as unknown as Host }]])
  const observed = {
    hosts: new Map([['node1', { ...stopped(of, 'node1'), unit: { ...stopped(of, 'node1').unit, loaded: true } }]]),
  }
  const journals = await readJournals({ cluster: of, connections, signal: new AbortController().signal }, observed)
  expect(journals.get('node1')).toMatch(/\n900\n$/)
})
