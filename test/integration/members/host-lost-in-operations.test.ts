import { afterAll, beforeAll, expect, test } from 'vitest'

import { startRecorder } from '../../instruments/recorder.ts'
import { labReset, type NodeName } from '../../lab/lab.ts'
import { loadClientsAt } from '../support/cluster.ts'
import { followClients } from '../support/follow-clients.ts'
import { eventsOf, eventText, expectDone } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { expectRepaired, Hosts } from './host-lost.ts'

const nodes: NodeName[] = ['node1', 'node2', 'node3']
const hosts = new Hosts(nodes, 'node4')
let site: Site

beforeAll(async () => {
  await labReset([...nodes, 'node4'])
  site = await newSite({ nodes, tls: { mode: 'off' } })
  await expectDone(site.run('up'))
})
afterAll(() => site.remove())

const long = { timeout: 600_000 }
const run = (args: string[]) => site.run(args, { timeoutMs: 400_000 })
const clients = () => loadClientsAt(site, Object.fromEntries(nodes.map((node) => [node, hosts.address(node)])))

async function killed(args: string[], killAfter: string) {
  const ended = await site.run(args, { killAfter, timeoutMs: 400_000 })
  expect(ended.signal, eventText(ended)).toBe('SIGKILL')
  return ended
}

test('a host dies while members switch to TLS, and the replacement does not pass the pause', long, async () => {
  const plain = () => ({ endpoints: nodes.map((name) => ({ name, url: `http://${hosts.address(name)}:2379` })) })
  const recorder = await startRecorder(plain())
  const enable = ['tls enable', '--yes', '--no-snapshot']
  await killed(enable, '"stage-end"')
  // One of the two survivors has an https peer URL, and the other an http one.
  await hosts.loseAndReplace(hosts.untouched('restart', await killed(enable, '"change-end".*restart the member')), run)
  recorder.use(plain())
  const paused = await run(['tls enable', '--continue'])
  expect(eventsOf(paused, 'pause'), eventText(paused)).toHaveLength(1)
  recorder.use(await clients())
  await expectDone(run(['tls enable', '--continue']))
  await expectRepaired(run, recorder)
})

test('a host dies during a CA rotation', long, async () => {
  const recorder = await startRecorder(await clients())
  const stopFollowing = followClients(recorder, clients)
  const rotate = ['rotate-certs', '--ca', '--yes', '--no-snapshot']
  await hosts.loseAndReplace(hosts.untouched('restart', await killed(rotate, '"change-end".*restart the member')), run)
  await expectDone(run([...rotate, '--no-pause']))
  await stopFollowing()
  await expectRepaired(run, recorder)
})
