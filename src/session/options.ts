import { parseSeconds } from '#base/duration.ts'

export interface CommonOptions {
  inventory?: string
  json?: true
  verbose?: true
  yes?: true
  acceptNewHostKeys?: true
}

export interface ChangeOptions extends CommonOptions {
  on?: string
  allowDowntime?: true
}

/** `--ssh-user` for `sshUser`. */
export function flagOf(option: string): string {
  return `--${option.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`
}

const secondsPerDay = 86_400
const maxDays = 36_500

/** Parses a whole number of days, such as `30`, `30d` or `720h`. Returns undefined if it is invalid. */
export function daysOf(text: string): number | undefined {
  const days = (parseSeconds(/^\s*\d+\s*$/.test(text) ? `${text}d` : text) ?? NaN) / secondsPerDay
  return Number.isInteger(days) && days <= maxDays ? days : undefined
}
