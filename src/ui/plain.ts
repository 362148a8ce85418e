import type { RunEvent } from '#engine/events.ts'
import { brief } from './brief.ts'
import type { Colors } from './colors.ts'
import { diffLines, diffPrinter } from './diff.ts'
import { adviceOf, asksForChanges, phraseOf, showsDiffs } from './phrases.ts'
import type { Renderer } from './renderer.ts'
import { summaryLines } from './summary.ts'
import { clean, cleanLine, remarkLine } from './text.ts'
import { msLeft, sinceOf, type Since } from './time-left.ts'
import { secondsText } from './units.ts'

type Progress = Extract<RunEvent, { type: 'progress' }>

/** A task or change that is running. */
interface RunningWork {
  name: string | undefined
  host?: string
  begunMs: number
  /** When its next line is due. */
  dueMs: number
  /** The state that was printed last. */
  state?: string | undefined
  /** Its states are printed only when a line is due. */
  isQuiet?: boolean
  /** The last state that was not printed for that reason. */
  heldState?: string | undefined
  amount?: Since & { done: number; total: number | undefined }
}

/** The key of the step that reads the hosts, which has no ID. */
const reading = 'reading the hosts'

const firstMs = 5000
const everyMs = 10_000
/** Hosts report their progress once a second. */
const graceMs = 2000

/** The output for logs and pipes: lines with the time. With `verbose`, each event has one. */
export function plainRenderer(
  write: (text: string) => void,
  options: { colors: Colors; verbose: boolean; now?: () => number },
): Renderer {
  const { colors, verbose, now = Date.now } = options
  const steps = new Map<string, RunningWork>()
  const timer = setInterval(printSilentSteps, 1000).unref()
  const printDiffs = diffPrinter(colors, 200)
  const filter = verbose ? undefined : brief()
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
    const step = steps.get(id) ?? begun()
    steps.set(id, step)
    if (done !== undefined) step.amount = { done, total, ...sinceOf(step.amount, event, now()) }
    const isHeld = step.isQuiet === true && now() < step.dueMs
    step.heldState = isHeld ? (state ?? step.heldState) : undefined
    if (isHeld) return
    const hasNewWords = state !== undefined && wordsIn(state) !== wordsIn(step.state ?? '')
    const hasChanged = state === undefined || state !== step.state
    if (!hasNewWords && !(hasChanged && now() >= step.dueMs)) return
    step.dueMs = now() + everyMs
    step.state = state ?? step.state
    const isAmount = state === undefined || /\d/.test(state)
    const left = isAmount && step.amount !== undefined ? msLeft(step.amount, now()) : undefined
    print(colors.dim(cleanLine(`${phraseOf(event)}${left === undefined ? '' : `, ${secondsText(left)} left`}`)))
  }

  function printRest(): void {
    for (const line of filter?.rest() ?? []) print(remarkLine(line))
  }

  function begun(name?: string): RunningWork {
    return { name, begunMs: now(), dueMs: now() + firstMs }
  }

  /** Without this, a log would not show whether a step that cannot be measured still runs. */
  function printSilentSteps(): void {
    for (const step of steps.values()) {
      if (step.name === undefined || now() < step.dueMs + graceMs) continue
      const same = [...steps.values()].filter(
        ({ name, heldState }) => name === step.name && heldState === step.heldState,
      )
      // A long step must not fill the log.
      const pauseMs = Math.min(60_000, Math.max(everyMs, (now() - step.begunMs) / 2))
      for (const each of same) each.dueMs = now() + pauseMs
      const hosts = same.flatMap(({ host }) => host ?? []).toSorted()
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
      const { lines: earlier = [], isShown = true } = filter?.read(event) ?? {}
      for (const line of earlier) print(remarkLine(line))
      if (event.type === 'run-begin') command = event.command
      if (event.type === 'run-end') {
        if (asksForChanges(command)) for (const line of summaryLines(event.exitCode, event.summary, colors)) print(line)
        return
      }
      if (event.type === 'progress') return printProgress(event)
      if (event.type === 'task-begin') steps.set(event.id, begun(event.what))
      if (event.type === 'change-begin')
        steps.set(event.id, { ...begun(event.what), host: event.host, isQuiet: !verbose })
      if (event.type === 'task-end' || event.type === 'change-end') steps.delete(event.id)
      if (event.type === 'observe-begin') steps.set(reading, begun(phraseOf(event)))
      if (event.type === 'observe-end' || event.type === 'error') steps.delete(reading)
      if (!isShown) return
      const phrase = phraseOf(event)
      if (phrase === undefined) return
      print(colored(event, remarkLine(phrase), colors))
      for (const line of adviceOf(event)) write(`${line}\n`)
      const lines =
        event.type === 'change-begin' && (verbose || showsDiffs(command))
          ? printDiffs([event])
          : event.type === 'note' && event.diff !== undefined
            ? diffLines(event.diff, colors, 200)
            : []
      for (const line of lines) write(`  ${line}\n`)
      if (event.type === 'note') for (const line of event.lines ?? []) write(`${clean(line)}\n`)
    },
    aside(work) {
      printRest()
      return work()
    },
    async close() {
      clearInterval(timer)
      printRest()
    },
  }
}

function wordsIn(state: string): string {
  return state.replaceAll(/\d+/g, '')
}

function colored(event: RunEvent, phrase: string, colors: Colors): string {
  if (event.type === 'warning') return colors.yellow(phrase)
  if ('outcome' in event && event.outcome === 'failed') return colors.red(phrase)
  if (event.type === 'command') return colors.dim(phrase)
  if (event.type === 'stage-begin') return colors.bold(phrase)
  return phrase
}
