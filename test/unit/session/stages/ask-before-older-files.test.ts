import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { onceInstalled, textFile } from '#desired/file.ts'
import { checkedStage } from '#features/cluster/run/validate-step.ts'
import { askingBeforeOlderFiles } from '#session/stages/ask-before-older-files.ts'
import { hostsProvider } from '#session/stages/hosts-provider.ts'
import { configuration } from '#steps/configuration.ts'
import { stage } from '#steps/playbook.ts'
import { rollingRestart } from '#steps/rolling-restart.ts'
import restart from '../../../../playbooks/restart.ts'
import rotateCerts from '../../../../playbooks/rotate-certs.ts'
import tlsEnable from '../../../../playbooks/tls-enable.ts'
import up from '../../../../playbooks/up.ts'
import { cluster, host } from '../../observe/samples.ts'

const of = cluster()
const { env } = layoutOf(of)

interface Scene {
  stages?: typeof up.stages
  revision?: number
  on?: string
  answer?: boolean
  purpose?: 'compare' | 'plan' | 'apply'
}

/** node2 has files of another etcd-deploy. Returns the questions and the number of calls of `prepare`. */
async function asked({ stages = up.stages, revision = 999, on, answer = true, purpose = 'compare' }: Scene) {
  const questions: string[] = []
  let prepared = 0
  const counting = { ...hostsProvider(of, undefined), prepare: () => Promise.resolve(void prepared++) }
  const confirm = (question: string, flag: string): Promise<boolean> => {
    questions.push(`${flag}: ${question}`)
    return Promise.resolve(answer)
  }
  const ask = { confirm } as unknown as Parameters<typeof askingBeforeOlderFiles>[2]['ask']
  const provider = askingBeforeOlderFiles(counting, stages, {
    cluster: of,
    ask,
    answered: {},
    emit: () => {},
    on: on === undefined ? on : new Set([on]),
  })
  const text = `# Written by etcd-deploy 9.1.0, revision ${revision}.\n`
  const file = onceInstalled(textFile(env, text, { mode: 0o640, owner: 'root', group: 'etcd' }))
  const observed = { hosts: new Map([['node2', host(of, 'node2', { files: new Map([[env, file]]) })]]) }
  const failure = await provider.prepare(observed, { purpose }).catch((error: unknown) => error)
  if (failure === undefined) await provider.prepare(observed, { purpose: 'apply' })
  return { questions, prepared, failure }
}

test('up asks once before it replaces the files of a newer etcd-deploy', async () => {
  const { questions, prepared } = await asked({})
  expect(questions).toEqual([expect.stringMatching(/^--yes: node2: .* 9\.1\.0 \(revision 999\); this is \d+\.\d+/)])
  expect(prepared).toBe(2)
})

test('up prepares nothing if the user answers no', async () => {
  expect(await asked({ answer: false })).toMatchObject({ prepared: 0, failure: { exitCode: 3 } })
})

test.each<[string, Scene, number]>([
  ['tls enable, which writes settings too', { stages: tlsEnable.stages }, 1],
  ['files of this or an older etcd-deploy', { revision: 1 }, 0],
  ['a run that changes other hosts', { on: 'node1' }, 0],
  ['a run that changes this host', { on: 'node2' }, 1],
  ['rotate-certs, which a timer may run', { stages: rotateCerts.stages }, 0],
  ['restart', { stages: restart(0).stages }, 0],
])('%s: with %j, the user is asked %i times', async (_, scene, times) => {
  expect((await asked(scene)).questions).toHaveLength(times)
})

test.each([
  ['adapts configuration', { ...configuration, next: () => [] }, 1],
  ['adapts rollingRestart', { ...rollingRestart, next: () => [] }, 1],
  ['writes other files', { name: 'chrony', next: () => [] }, 0],
])('a step in the playbook of a user that %s', async (_, step, times) => {
  const stages = [checkedStage(stage('mine', [step]))]
  expect((await asked({ stages })).questions).toHaveLength(times)
})
