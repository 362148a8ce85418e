import { expect, test } from 'vitest'

import { checkAllHealthy } from '#features/exec/all-healthy.ts'
import { remainingHosts } from '#features/exec/marks.ts'
import type { RollingJob } from '#features/exec/rolling-job.ts'
import { checkSameJob } from '#features/exec/rolling.ts'
import { withAnswer } from '#observe/probe/answers.ts'
import { beginOperation } from '#session/operation/record.ts'
import { toldBy } from '../../cli/local-hosts.ts'
import { cluster, reading, stopped } from '../../observe/samples.ts'

const of = cluster()

function marked(marks: Record<string, string>, down: string[] = []) {
  const { observed } = reading(Object.fromEntries(down.map((name) => [name, stopped(of, name)])))
  return Object.entries(marks).reduce((state, [name, phase]) => withAnswer(state, name, 'mark', phase), observed)
}

test.each([
  [{}, null, ['node2', 'node3', 'node1']],
  [{}, ['node1', 'node3'], ['node3', 'node1']],
  [{ node2: 'done' }, null, ['node3', 'node1']],
  [{ node1: 'must-reboot' }, null, ['node1', 'node2', 'node3']],
])('with the marks %o and --on %j, the order is %j', (marks, on, order) => {
  expect(remainingHosts({ on }, marked(marks))).toEqual(order)
})

test.each([
  [{}, [], undefined],
  [{}, ['node3'], 'node3'],
  [{ node3: 'must-run' }, ['node3'], undefined],
  [{ node2: 'done', node3: 'must-run' }, ['node2', 'node3'], 'node2'],
  [{ node2: 'shutting-down' }, [], 'node2'],
])('with the marks %o and %j stopped, the missing member is %s', (marks, down, missing) => {
  expect(checkAllHealthy(of, marked(marks, down))[0]?.error.host).toBe(missing)
})

const job: RollingJob = { words: ['echo', 'a b'], sudo: false, reboot: 'never', on: ['node1', 'node2'] }
const record = beginOperation({ name: 'exec --rolling', args: job, finish: 'etcd-deploy exec --rolling --continue' })

test.each<[string, RollingJob | undefined, boolean]>([
  ['the same command', { ...job, on: ['node2', 'node1'] }, true],
  ['other words', { ...job, words: ['echo', 'a', 'b'] }, false],
  ['another user', { ...job, sudo: true }, false],
  ['--continue', undefined, true],
])('whether %s resumes a run', (_, typed, resumes) => {
  expect(checkSameJob(record, typed).length === 0).toBe(resumes)
})

test.each(['exec', 'exec --rolling', 'exec --reboot -- true', 'exec --rolling --reboot=soon -- true'])(
  '%s is a usage error',
  async (line) => {
    expect(await toldBy(line.split(' '))).toMatchObject({ code: 2, stderr: expect.stringContaining('exec --help') })
  },
)
