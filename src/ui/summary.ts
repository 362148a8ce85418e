import { exitCode } from '#base/errors.ts'
import type { RunSummary } from '#engine/events.ts'
import type { Colors } from './colors.ts'
import { adviceLines, cleanLine } from './text.ts'
import { countText, durationText } from './units.ts'

export function summaryLines(code: number, summary: RunSummary, colors: Colors): string[] {
  const { changed, restarted, unchanged, unreachable, durationMs, pausedAfter, stateChanged } = summary
  const time = durationText(durationMs)
  const facts = [
    hosts('changed', changed),
    hosts('restarted', restarted),
    // Omit "unchanged" if only keys or pki/ have changed, because it would read as if the run had done nothing.
    hosts('unchanged', changed.length === 0 && stateChanged === true ? [] : unchanged),
    hosts('unreachable', unreachable),
  ].filter((fact) => fact !== undefined)
  const first =
    (code === exitCode.done || code === exitCode.differs) && pausedAfter !== undefined
      ? `${colors.yellow('◼')} ${colors.bold('Paused')} after ${time}: the next stage waits for you`
      : heading(code, changed.length > 0 || stateChanged === true, time, colors)
  return [first, ...facts.map((fact) => `  ${colors.dim(fact)}`), ...taskLines(summary.tasks ?? [], colors)]
}

function taskLines(tasks: readonly string[], colors: Colors): string[] {
  const items = tasks.flatMap((task, index) =>
    adviceLines([task]).map((line, row) => `  ${row === 0 ? `${index + 1}.` : '  '} ${line}`),
  )
  const title = colors.bold('Left for you to do:')
  return items.length > 1 ? [title, ...items] : items.map((item) => `${title} ${item.trimStart()}`)
}

function heading(code: number, hasChanged: boolean, time: string, colors: Colors): string {
  if (code === exitCode.interrupted) return `${colors.yellow('◼')} ${colors.bold('Interrupted')} after ${time}.`
  if (code === exitCode.refused) return `${colors.red('✖')} ${colors.bold('Refused')} after ${time}`
  if (code === exitCode.differs && hasChanged)
    return `${colors.yellow('!')} ${colors.bold('Done')} in ${time}, but the warnings need your attention`
  if (code === exitCode.differs) return `${colors.yellow('±')} ${colors.bold('Differences found')} in ${time}`
  if (code !== exitCode.done) return `${colors.red('✖')} ${colors.bold('Failed')} after ${time}`
  if (!hasChanged) return `${colors.green('✔')} ${colors.bold('Nothing to change')}, checked in ${time}`
  return `${colors.green('✔')} ${colors.bold('Done')} in ${time}`
}

function hosts(what: string, names: readonly string[]): string | undefined {
  if (names.length === 0) return undefined
  return cleanLine(`${countText(names.length, 'host')} ${what}: ${names.join(', ')}`, 200)
}
