import { readFile } from 'node:fs/promises'

import { usageError } from '#base/errors.ts'

/** Refuses a file that OpenSSH misreads: UTF-16, or CR line ends, which make it one long line, perhaps a comment. */
export async function refuseUnreadableConfig(config: string): Promise<void> {
  const bytes = await readFile(config).catch(() => undefined)
  if (bytes === undefined) return
  const why = bytes.includes(0)
    ? 'is saved as UTF-16'
    : bytes.includes(0x0d) && !bytes.includes(0x0a)
      ? 'has line ends of old Macintosh programs (CR)'
      : undefined
  if (why === undefined) return
  throw usageError(`${config} ${why}, which ssh does not read`, 'save it as UTF-8 with the line ends of Unix (LF)')
}
