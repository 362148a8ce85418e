import { expect, test, vi } from 'vitest'

import { DeployError } from '#base/errors.ts'
import { checkThenAlways } from '#session/prove-then.ts'

const session = { signal: new AbortController().signal }
const [ofProof, ofWork] = [new DeployError({ message: 'the proof' }), new DeployError({ message: 'the delivery' })]
const fail = (): Promise<never> => Promise.reject(ofProof)

test('the work runs after a failed proof, whose error then ends the command', async () => {
  const work = vi.fn<() => Promise<void>>(async () => {})
  await expect(checkThenAlways(session, fail, work)).rejects.toBe(ofProof)
  expect(work).toHaveBeenCalledOnce()
})

test('neither error hides the other', async () => {
  await expect(checkThenAlways(session, fail, () => Promise.reject(ofWork))).rejects.toMatchObject({
    problems: [ofProof, ofWork],
  })
})

test('no work begins after Ctrl-C', async () => {
  const work = vi.fn<() => Promise<void>>()
  await expect(checkThenAlways({ signal: AbortSignal.abort() }, fail, work)).rejects.toBe(ofProof)
  expect(work).not.toHaveBeenCalled()
})
