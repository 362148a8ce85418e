import { quoteIfNeeded } from '#base/quote.ts'
import type { Job } from './job.ts'
import { mustRun, runProgram } from './programs.ts'

/** Returns the lines of the user's crontab that `maintain --install` of any release has printed for this inventory. */
export async function ownCronLines(job: Job): Promise<string[]> {
  return (await readCrontab()).filter((line) => isOwnLine(job, line))
}

/** Removes those lines, and returns a note for each. */
export async function removeCronLines(job: Job): Promise<string[]> {
  const lines = await readCrontab()
  const own = lines.filter((line) => isOwnLine(job, line))
  if (own.length === 0) return []
  // Writing would damage the other lines.
  if (lines.some((line) => line.includes('\uFFFD')))
    return own.map((line) => `your crontab is not UTF-8, so remove this line yourself (crontab -e): ${line}`)
  await mustRun(['crontab', '-'], { input: lines.filter((line) => !own.includes(line)).join('\n') })
  return own.map((line) => `removed from your crontab: ${line}`)
}

/** Ignores the paths of Node.js and of the program, which may have changed. A job that the user wrote does not match. */
function isOwnLine({ directory, inventory }: Job, line: string): boolean {
  const [, command = ''] = /^[\d*]\S*(?:\s+\S+){4}\s+(cd .*) --every \d+[smhd]\s*$/.exec(line) ?? []
  const plain = command.replaceAll('\\%', '%')
  return (
    plain.startsWith(`cd ${quoteIfNeeded(directory)} && HOME=`) &&
    plain.endsWith(` maintain ${quoteIfNeeded(inventory)}`)
  )
}

/** `crontab -l` fails if the user has no crontab, or the machine no cron. */
async function readCrontab(): Promise<string[]> {
  const { code, stdout } = await runProgram(['crontab', '-l'])
  return code === 0 ? stdout.split('\n') : []
}
