import { DeployError, exitCode, type ExitCode } from '../../../base/errors.ts'
import { suggest } from '../../../base/suggest.ts'
import type { CommonOptions } from '../../../session/options.ts'
import type { Session } from '../../../session/session.ts'
import { keyText } from '../key-text.ts'
import type { Member } from '../member.ts'
import { keysText } from '../selection.ts'
import { limitsOf } from './checks.ts'
import type { Plan } from './plan.ts'
import { undoCommand } from './request.ts'
import type { LeftOut } from './steps.ts'
import { writeSteps, type Written } from './write.ts'

/** The result among the events of `keys restore --json`. */
export interface KeysRestoredJson {
  v: 1
  type: 'keys-restored'
  /** Also counts the writes of interrupted runs. */
  written: number
  /** The keys that other clients have written meanwhile. Bytes that are not printable are written as `\xHH`. */
  conflicts: string[]
  leftOut: LeftOut
  /** The argument of `--undo`. Null if there was nothing to write. */
  undoFile: string | null
}

/** Writes a plan that the user has confirmed. */
export async function applyPlan(
  session: Session,
  member: Member,
  plan: Plan,
  options: CommonOptions,
): Promise<ExitCode> {
  const { file, leftOut } = plan
  const undo = undoCommand(file)
  session.emit({
    type: 'note',
    message: 'the previous values are saved; to undo exactly these writes:',
    lines: [`  ${undo}`],
  })
  const ways = ['run the same command again to resume', `or undo what is written so far: ${undo}`]
  const { written, conflicts, tooLarge } = await asChange(session, member, plan).catch((error: unknown) => {
    if (!(error instanceof DeployError) || error.exitCode === exitCode.interrupted) throw error
    const { code, message, host, tried, answered, next } = error
    throw new DeployError({ code, message, host, tried, answered, next: [...next, ...ways], cause: error })
  })
  session.emit({ type: 'note', message: `${keysText(written)} written`, ...(written > 0 && { stateChanged: true }) })
  if (tooLarge.length > 0)
    throw new DeployError({
      message: `etcd rejects ${keysText(tooLarge.length)} as too large; ${keysText(written)} written`,
      answered: listed(tooLarge).join('\n'),
      next: [`raise the setting max-request-bytes, then: ${suggest`up`}`, ...ways],
    })
  await file.finish()
  if (conflicts.length > 0) {
    const message = `other clients have written ${keysText(conflicts.length)} meanwhile, and their writes stay:`
    session.emit({ type: 'note', message, lines: listed(conflicts).map((line) => `  ${line}`) })
  }
  answerRestored(session, options, { written, conflicts: conflicts.map(keyText), leftOut, undoFile: file.path })
  return conflicts.length === 0 ? exitCode.done : exitCode.differs
}

export function answerRestored(
  session: Session,
  options: CommonOptions,
  result: Omit<KeysRestoredJson, 'v' | 'type'>,
): void {
  const json: KeysRestoredJson = { v: 1, type: 'keys-restored', ...result }
  if (options.json === true) session.answer(`${JSON.stringify(json)}\n`)
}

/** Reports the writes like a change of a host. */
async function asChange({ emit, signal }: Session, member: Member, { file, preview }: Plan): Promise<Written> {
  const change = { id: 'keys', host: member.name, what: 'write the keys' }
  const [why, begunMs] = [file.header.origin, performance.now()]
  let dueMs = 0
  const onProgress = (done: number): void => {
    if (performance.now() < dueMs && done < preview.count) return
    dueMs = performance.now() + 100
    emit({ type: 'progress', ...change, state: `${done.toLocaleString('en-US')} of ${keysText(preview.count)}` })
  }
  emit({ type: 'wave', number: 1, changes: [{ ...change, why }] })
  emit({ type: 'change-begin', ...change, why })
  let outcome: 'done' | 'failed' = 'failed'
  try {
    const written = await writeSteps(file, { kv: member.kv, limits: limitsOf(member.observed), signal, onProgress })
    outcome = 'done'
    return written
  } finally {
    emit({ type: 'change-end', ...change, outcome, durationMs: Math.round(performance.now() - begunMs) })
    // A transaction whose answer was lost may have been applied, so the exact number is unknown.
    if (outcome === 'failed') emit({ type: 'note', message: 'a part of the keys may be written', stateChanged: true })
  }
}

function listed(keys: readonly Buffer[]): string[] {
  return [...keys.slice(0, 10).map(keyText), ...(keys.length > 10 ? [`and ${keys.length - 10} more`] : [])]
}
