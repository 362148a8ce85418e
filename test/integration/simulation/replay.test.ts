import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { prepareReleases } from '../../lab/releases/prepare.ts'
import { startReleaseServer } from '../../lab/releases/server.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { answerOf, type Answer } from '../../simulation/answer.ts'
import { lockIsFree } from '../kill/leftovers.ts'
import { nodesOf } from '../members/members.ts'
import { loseHost } from '../support/lose-host.ts'
import { newCluster, type ClusterOptions } from '../support/new-cluster.ts'
import type { Site } from '../support/site.ts'
import { untilHealthy } from '../support/until-healthy.ts'

// The simulation proves something only as long as its model behaves like real hosts.

const three: NodeName[] = ['node1', 'node2', 'node3']
const all: NodeName[] = [...three, 'node4', 'node5']
const noTls = { tls: { mode: 'off' } } as const
/** node5 stands for the spare host of the model. */
const spare = '10.0.0.9'
const replace = `member replace node3 --with ${spare}`

const traces: { scenario: string; members: NodeName[]; options: ClusterOptions; trace: string }[] = [
  {
    scenario: 'upgrade',
    members: three,
    options: {},
    trace: `upgrade ${labRelease['3.7']} @upgrade-member.sh; kill node3; status; upgrade; ${replace}; status; upgrade; status; plan`,
  },
  {
    scenario: 'downgrade',
    members: three,
    options: noTls,
    trace: `upgrade ${labRelease['3.5']} @enable-downgrade.sh; wipe node3; status; start; member replace node3; upgrade; status`,
  },
  {
    scenario: 'member-add',
    members: all.slice(0, 4),
    options: {},
    trace:
      'member add node5 @start-learner.sh; wipe node3; status; member add node5; member replace node3; status; member add node5; status',
  },
  {
    scenario: 'tls-enable',
    members: three,
    options: noTls,
    trace: `tls enable; kill node3; status; tls enable --continue; ${replace}; status; tls enable --continue; status`,
  },
  {
    scenario: 'ca-rotation',
    members: three,
    options: {},
    trace:
      'rotate-certs --ca; stop node1; status; rotate-certs --ca --continue; kill node3; member remove node3; rotate-certs --ca --continue; status',
  },
]

/** The changes that run these scripts. */
const changeOf: Record<string, string> = {
  'upgrade-member.sh': 'restart the member with etcd',
  'enable-downgrade.sh': 'enable the downgrade',
  'start-learner.sh': 'start the member',
}

let server: Awaited<ReturnType<typeof startReleaseServer>>

beforeAll(async () => {
  await prepareReleases(undefined, [labRelease['3.5'], labRelease['3.6'], labRelease['3.7']])
  server = await startReleaseServer()
}, 600_000)

afterAll(() => server.close())

test.each(traces)(
  'hosts and model give the same exit codes, error codes and advice: $scenario',
  { timeout: 900_000 },
  async ({ scenario, members, options, trace }) => {
    const expected = await onModel(scenario, trace)
    await labReset(all.filter((node) => !members.includes(node)))
    const site = await newCluster(members, { ...options, binaries: { mirror: server.mirror } })
    onTestFinished(() => site.remove())
    if (scenario === 'member-add') site.edit({ nodes: nodesOf(...all) })
    const observed: string[] = []
    for (const step of trace.split('; ')) observed.push(summaryOf(step, await onLab(site, step, members)))
    expect(observed).toEqual(expected)
  },
)

async function onModel(scenario: string, trace: string): Promise<string[]> {
  const main = fileURLToPath(new URL('../../simulation/main.ts', import.meta.url))
  const { stdout } = await promisify(execFile)(process.execPath, [main, scenario, '--replay', trace, '--json'])
  const answers = JSON.parse(stdout) as (Answer | null)[]
  return trace.split('; ').map((step, index) => summaryOf(step, answers[index] ?? undefined))
}

async function onLab(site: Site, step: string, members: readonly NodeName[]): Promise<Answer | undefined> {
  const [command = '', cut] = step.split(' @')
  const [word, node] = command.split(' ') as [string, NodeName]
  if (['stop', 'wipe', 'kill'].includes(word)) {
    await (word === 'kill' ? loseHost(node) : hostOutput(node, 'systemctl stop etcd'))
    if (word === 'wipe') await hostOutput(node, 'rm -r /var/lib/etcd/member')
    // The model elects a leader at once.
    for (const other of members.filter((each) => each !== node))
      await untilHealthy(() => hostOutput(other, 'etcdctl get any').then(() => true))
    return undefined
  }
  const args = [command.replace(spare, labHost('node5').address), '--yes']
  const killAfter = cut && `"change-end".*"what":"${changeOf[cut]}`
  const run = await site.run(args, { timeoutMs: 300_000, ...(killAfter && { killAfter }) })
  if (cut === undefined) return answerOf(run.code, withModelAddresses(run.stdout))
  expect(run.signal, run.stdout).toBe('SIGKILL')
  for (const host of members) await untilHealthy(() => lockIsFree(host))
  return undefined
}

function withModelAddresses(text: string): string {
  return all.reduce((result, node) => result.replaceAll(labHost(node).address, `10.0.0.${node.at(-1)}`), text)
}

function summaryOf(step: string, answer: Answer | undefined): string {
  return answer
    ? `${step}: exit ${answer.exitCode}; codes ${answer.codes.join()}; advice ${answer.advice.join()}`
    : step
}
