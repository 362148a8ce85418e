import { expect } from 'vitest'

import { DeployError } from '#base/errors.ts'

/** Returns the error of a rejected promise. */
export async function failure(promise: Promise<unknown>): Promise<DeployError> {
  const error = await promise.then(
    () => undefined,
    (reason: unknown) => reason,
  )
  expect(error).toBeInstanceOf(DeployError)
  return error as DeployError
}
