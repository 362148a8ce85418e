import { quoteIfNeeded } from '#base/quote.ts'
import type { MaintainJob } from './job.ts'
import { mustRun, runProgram } from './programs.ts'

/** Returns the lines of the user's crontab that `maintain --install` of any release has printed for this inventory. */
export async function readOwnCronLines(job: MaintainJob): Promise<string[]> {
  return (await readCrontab()).filter((line) => isManagedLine(job, line))
}

/** Removes the lines that `readOwnCronLines` finds, and returns a note for each. */
export async function removeCronLines(job: MaintainJob): Promise<string[]> {
  const lines = await readCrontab()
  const managedLines = lines.filter((line) => isManagedLine(job, line))
  if (managedLines.length === 0) return []
  // The crontab is not valid UTF-8, so writing it back would damage the other lines.
  if (lines.some((line) => line.includes('\uFFFD')))
    return managedLines.map((line) => `your crontab is not UTF-8, so remove this line yourself (crontab -e): ${line}`)
  await mustRun(['crontab', '-'], { input: lines.filter((line) => !managedLines.includes(line)).join('\n') })
  return managedLines.map((line) => `removed from your crontab: ${line}`)
}

/** Ignores the paths of Node.js and of the program, which may have changed. A job that the user wrote does not match. */
function isManagedLine({ directory, inventory }: MaintainJob, line: string): boolean {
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
