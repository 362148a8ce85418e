import { warningOf } from '#base/errors.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import type { Session } from '#session/session.ts'

/** Prints these warnings, and adds their advice to the user's tasks at the end of the output. Throws the errors. */
export function leaveTasks(session: Session, problems: readonly Problem[]): void {
  for (const { error } of problems.filter(({ warning }) => warning === true)) {
    const task = [`${error.host === undefined ? '' : `${error.host}: `}${error.message}`, ...error.next].join('\n')
    session.emit({ type: 'warning', ...warningOf(error), task })
  }
  refuse(
    session,
    problems.filter(({ warning }) => warning !== true),
  )
}

/** Like `leaveTasks`, for warnings that give a successful restore the exit code 4. */
export function leaveUrgentTasks(session: Session, problems: readonly Problem[]): void {
  if (problems.length > 0) session.needsAttention?.()
  leaveTasks(session, problems)
}
