import { inject } from 'vitest'

declare module 'vitest' {
  interface ProvidedContext {
    isLongRun?: true
  }
}

/** A file of test/unit that imports this runs twice: briefly with the unit tests, and at full length in the project `programs`. */
export const isLongRun = inject('isLongRun') === true

/** Returns the number of runs of a property: a tenth in the unit tests. */
export function runs(long: number): number {
  return isLongRun ? long : Math.ceil(long / 10)
}
