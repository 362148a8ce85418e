import { expect } from 'vitest'

import type { ErrorJson } from '#base/errors.ts'

/** The fields that a test expects of an error or a warning. Each is a value or a matcher. */
export type Facts = Partial<Record<keyof ErrorJson, unknown>>

/** An error or a warning with this code, whose message names these values. See `naming`. */
export function coded(code: string, ...values: (string | number)[]): Facts {
  return values.length === 0 ? { code } : { code, message: naming(...values) }
}

/** An error or a warning with this wording. Only for one that no code or field tells apart from others. */
export function worded(wording: RegExp): Facts {
  return { message: expect.stringMatching(wording) }
}

/**
 * Matches a text that has these names and numbers in this order, with any words between them. Each must stand alone:
 * 50 is not found in 150, nor /var/lib in /var/lib/etcd.
 */
export function naming(...values: (string | number)[]): unknown {
  const patterns = values.map((value) => `(?<![\\w/.-])${RegExp.escape(String(value))}(?![\\w/]|[.-]\\w)`)
  return expect.stringMatching(new RegExp(patterns.join('[^]*')))
}
