import { readdirSync } from 'node:fs'

import { expect, test } from 'vitest'

import { playbookProblems } from '#features/cluster/run/validate-playbook.ts'
import down from '../../../../../playbooks/down.ts'
import stop from '../../../../../playbooks/stop.ts'

const step = { name: 'files', next: () => [] }
const stage = { name: 'done', steps: [step], reached: () => true }
const playbook = { name: 'mine', stages: [stage] }

test('accepts a playbook with all fields', () => {
  const probe = { name: 'chrony', script: { text: ':', args: ['a'] } }
  const all = {
    ...playbook,
    about: 'hosts',
    check: () => [],
    stages: [{ ...stage, steps: [{ ...step, probe, barrier: true }] }],
  }
  expect(playbookProblems(all)).toEqual([])
})

test.each<[unknown, string[]]>([
  [() => playbook, ['is a function: export its result, as in `export default myPlaybook({ … })`']],
  [[playbook], ['is a list, but must be a playbook: export default definePlaybook({ name, stages })']],
  [{ stages: [stage] }, ['name: must be a text that describes the playbook']],
  [{ ...playbook, stage: [] }, ['stage: unknown; did you mean stages?']],
  [{ ...playbook, about: 'host' }, ["about: must be 'cluster' or 'hosts'"]],
  [{ ...playbook, check: [] }, ['check: must be a function']],
  [{ ...playbook, stages: [] }, ['stages: must be a list with at least one item']],
  [{ ...playbook, stages: ['up'] }, ['stages[0]: is string, but must be an object']],
  [
    { ...playbook, stages: [{ name: 'x', steps: [step] }] },
    ['stages[0].reached: must be a function; stage(name, steps) adds it'],
  ],
  [
    { ...playbook, stages: [{ ...stage, pause: 'wait' }] },
    ['stages[0].pause: only built-in operations can pause; write two playbooks instead'],
  ],
  [
    { ...playbook, stages: [stage, { ...stage, steps: [step, { name: 'b', nxt: step.next }] }] },
    [
      'stages[1].steps[1].nxt: unknown; did you mean next?',
      'stages[1].steps[1].next: must be a function (desired, observed) => changes',
    ],
  ],
  [
    { ...playbook, stages: [{ ...stage, steps: [{ ...step, probe: { name: 'x', script: 'ls' } }] }] },
    ["stages[0].steps[0].probe.script: must be a script, such as { text: 'cat /etc/…' }"],
  ],
  [
    {
      ...playbook,
      stages: ['a', 'b'].map((text) => ({ ...stage, steps: [{ ...step, probe: { name: 'x', script: { text } } }] })),
    },
    ['two different probes have the name x'],
  ],
])('%#: %j', (exported, problems) => {
  expect(playbookProblems(exported)).toEqual(problems)
})

const own = new URL('../../../../../playbooks/', import.meta.url)

/** The playbooks that users can copy and run. The others are operations with arguments, a record or pauses. */
test.each(readdirSync(own).filter((name) => ['up.ts', 'rotate-certs.ts', 'revoke.ts', 'start.ts'].includes(name)))(
  'accepts a copy of the built-in %s',
  async (name) => {
    const { default: playbook } = (await import(new URL(name, own).href)) as { default: unknown }
    expect(playbookProblems(playbook)).toEqual([])
  },
)

test.each([
  ['down', down({ purge: true }), ['stop', 'data', 'files'], 'down'],
  ['stop', stop({ whole: true }), ['stop'], 'stop'],
])(
  'rejects a copy of %s, because its steps are reserved for the command, which asks first',
  (_, copy, steps, command) => {
    const problems = playbookProblems(copy).map((problem) => problem.replace(/^stages\[0\]\.steps\[\d\]: /, ''))
    expect(problems).toEqual(
      steps.map((name) => `the step ${name} is reserved for etcd-deploy ${command}, which asks for confirmation first`),
    )
  },
)
