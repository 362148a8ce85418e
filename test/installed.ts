import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'

/** Whether all these programs are on the PATH. */
export function isInstalled(...programs: string[]): boolean {
  const folders = (process.env['PATH'] ?? '').split(delimiter)
  return programs.every((program) => folders.some((folder) => existsSync(join(folder, program))))
}
