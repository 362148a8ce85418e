import type { RunEvent } from '#engine/events.ts'
import { brief } from './brief.ts'
import type { Colors } from './colors.ts'
import { diffLines, diffPrinter } from './diff.ts'
import { adviceOf, endsWithSummary, phraseOf, showsDiffs } from './phrases.ts'
import type { Renderer } from './renderer.ts'
import { summaryLines } from './summary.ts'
import { clean, cleanLine, remarkLine } from './text.ts'
import { estimatedMsLeft, sinceOf, type Since } from './time-left.ts'
import { secondsText } from './units.ts'

type Progress = Extract<RunEvent, { type: 'progress' }>

/**
 * A running step: a task on this machine, or a change on a host. Its progress events have an amount (bytes done, of a
 * total) or a state: a short text, such as that of a member that is starting.
 */
interface RunningWork {
  name: string | undefined
  host?: string
  begunMs: number
  /** When its next line is due. */
  dueMs: number
  /** The state that was printed last. */
  state?: string | undefined
  /** Even a new state waits until a line is due. Set for changes on hosts, unless the output is verbose. */
  isQuiet?: boolean
  /** The last state that `isQuiet` has held back. The next "still running" line shows it. */
  heldState?: string | undefined
  amount?: Since & { done: number; total: number | undefined }
}

/** The key of the step that reads the hosts, which has no ID. */
const observationKey = 'reading the hosts'

const firstProgressMs = 5000
const progressEveryMs = 10_000
const maxSilenceMs = 60_000
const maxDiffLines = 200
/** Hosts report their progress once a second, so a step counts as silent only this long after its line was due. */
const graceMs = 2000

/**
 * The output for logs and pipes: lines that begin with the time. With `verbose`, each event gets a line. Without it,
 * most events get none, and a later line sums them up.
 */
export function plainRenderer(
  write: (text: string) => void,
  options: { colors: Colors; verbose: boolean; now?: () => number },
): Renderer {
  const { colors, verbose, now = Date.now } = options
  const steps = new Map<string, RunningWork>()
  const timer = setInterval(printSilentSteps, 1000).unref()
  const printDiffs = diffPrinter(colors, maxDiffLines)
  const summarizer = verbose ? undefined : brief()
  let command = ''

  function print(text: string): void {
    const time = new Date(now()).toISOString().replace(/\.\d+Z$/, 'Z')
    write(`${colors.dim(time)} ${text}\n`)
  }

  /**
   * Shows progress first after five seconds, then every ten. A new state is shown at once, unless the step is quiet.
   */
  function printProgress(event: Progress): void {
    const { id, state, done, total } = event
    const step = steps.getOrInsertComputed(id, () => newWork())
    if (done !== undefined) step.amount = { done, total, ...sinceOf(step.amount, event, now()) }
    const isHeld = step.isQuiet === true && now() < step.dueMs
    step.heldState = isHeld ? (state ?? step.heldState) : undefined
    if (isHeld) return
    // A state in which only a number has changed waits until a line is due, like an amount.
    const hasNewWords = state !== undefined && withoutNumbers(state) !== withoutNumbers(step.state ?? '')
    const hasChanged = state === undefined || state !== step.state
    if (!hasNewWords && !(hasChanged && now() >= step.dueMs)) return
    step.dueMs = now() + progressEveryMs
    step.state = state ?? step.state
    const showsNumber = state === undefined || /\d/.test(state)
    const remainingMs = showsNumber && step.amount !== undefined ? estimatedMsLeft(step.amount, now()) : undefined
    print(
      colors.dim(
        cleanLine(`${phraseOf(event)}${remainingMs === undefined ? '' : `, ${secondsText(remainingMs)} left`}`),
      ),
    )
  }

  function printPendingSummary(): void {
    for (const line of summarizer?.rest() ?? []) print(remarkLine(line))
  }

  function newWork(name?: string): RunningWork {
    return { name, begunMs: now(), dueMs: now() + firstProgressMs }
  }

  /** Prints "still running" for steps that report no progress, so that a log shows that they have not ended. */
  function printSilentSteps(): void {
    for (const step of steps.values()) {
      if (step.name === undefined || now() < step.dueMs + graceMs) continue
      const alikeSteps = [...steps.values()].filter(
        ({ name, heldState }) => name === step.name && heldState === step.heldState,
      )
      // The pause grows with the age of the step, so that a long one does not fill the log.
      const pauseMs = Math.min(maxSilenceMs, Math.max(progressEveryMs, (now() - step.begunMs) / 2))
      for (const each of alikeSteps) each.dueMs = now() + pauseMs
      const hosts = alikeSteps.flatMap(({ host }) => host ?? []).toSorted()
      const parts = [
        hosts.join(', '),
        step.name,
        `still running after ${secondsText(now() - step.begunMs)}`,
        step.heldState,
      ]
      print(colors.dim(cleanLine(parts.filter(Boolean).join(': '))))
    }
  }

  return {
    emit(event) {
      const { lines: earlierSummary = [], isShown = true } = summarizer?.read(event) ?? {}
      for (const line of earlierSummary) print(remarkLine(line))
      if (event.type === 'run-begin') command = event.command
      if (event.type === 'run-end') {
        if (endsWithSummary(command))
          for (const line of summaryLines(event.exitCode, event.summary, colors)) print(line)
        return
      }
      if (event.type === 'progress') return printProgress(event)
      if (event.type === 'task-begin') steps.set(event.id, newWork(event.what))
      if (event.type === 'change-begin')
        steps.set(event.id, { ...newWork(event.what), host: event.host, isQuiet: !verbose })
      if (event.type === 'task-end' || event.type === 'change-end') steps.delete(event.id)
      if (event.type === 'observe-begin') steps.set(observationKey, newWork(phraseOf(event)))
      if (event.type === 'observe-end' || event.type === 'error') steps.delete(observationKey)
      if (!isShown) return
      const phrase = phraseOf(event)
      if (phrase === undefined) return
      print(colored(event, remarkLine(phrase), colors))
      for (const line of adviceOf(event)) write(`${line}\n`)
      const lines =
        event.type === 'change-begin' && (verbose || showsDiffs(command))
          ? printDiffs([event])
          : event.type === 'note' && event.diff !== undefined
            ? diffLines(event.diff, colors, maxDiffLines)
            : []
      for (const line of lines) write(`  ${line}\n`)
      if (event.type === 'note') for (const line of event.lines ?? []) write(`${clean(line)}\n`)
    },
    // `work` asks the user a question, so first sum up what has happened so far.
    aside(work) {
      printPendingSummary()
      return work()
    },
    async close() {
      clearInterval(timer)
      printPendingSummary()
    },
  }
}

function withoutNumbers(state: string): string {
  return state.replaceAll(/\d+/g, '')
}

function colored(event: RunEvent, phrase: string, colors: Colors): string {
  if (event.type === 'warning') return colors.yellow(phrase)
  if ('outcome' in event && event.outcome === 'failed') return colors.red(phrase)
  if (event.type === 'command') return colors.dim(phrase)
  if (event.type === 'stage-begin') return colors.bold(phrase)
  return phrase
}
