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

/** Parses a number of days, such as `30` or `30d`. Returns undefined if it is invalid. */
export function daysOf(text: string): number | undefined {
  const days = /^(\d{1,5})d?$/.exec(text.trim())?.[1]
  return days === undefined || Number(days) > 36_500 ? undefined : Number(days)
}
