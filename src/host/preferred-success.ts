/**
 * Returns the index of the first attempt, in list order, that succeeds within `graceMs` after the fastest success.
 * Returns undefined if all attempts fail.
 */
export async function preferredSuccess(
  attempts: readonly Promise<unknown>[],
  graceMs: number,
): Promise<number | undefined> {
  const { promise, resolve } = Promise.withResolvers<number | undefined>()
  /** Undefined while the attempt is pending. */
  const succeeded: (boolean | undefined)[] = attempts.map(() => undefined)
  let grace: NodeJS.Timeout | undefined
  const decide = (isGraceOver: boolean): void => {
    const best = succeeded.indexOf(true)
    if (best === -1) {
      if (!succeeded.includes(undefined)) resolve(undefined)
    } else if (isGraceOver || !succeeded.slice(0, best).includes(undefined)) resolve(best)
    else grace ??= setTimeout(() => decide(true), graceMs)
  }
  for (const [index, attempt] of attempts.entries()) {
    const settle = (success: boolean): void => {
      succeeded[index] = success
      decide(false)
    }
    attempt.then(
      () => settle(true),
      () => settle(false),
    )
  }
  try {
    return await promise
  } finally {
    clearTimeout(grace)
  }
}
