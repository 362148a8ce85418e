import { withoutContext, withoutNewFiles } from '#base/diff.ts'
import { suggestionsIn } from '#base/suggest.ts'
import type { Colors } from '#ui/colors.ts'
import { diffPrinter } from '#ui/diff.ts'
import { fit } from '#ui/fit.ts'
import { cleanLine } from '#ui/text.ts'
import { countText } from '#ui/units.ts'

/** A batch of changes that are applied at the same time. */
type PlannedWave = readonly PlannedChange[]

interface PlannedChange {
  host: string
  what: string
  why: string
  diff?: string | undefined
  /** The member that this change restarts. */
  takesDown?: string | undefined
}

/** One command, and the changes that it would make. */
export interface PlannedCommand {
  /** The command as the user types it. */
  line: string
  /** What it does besides these changes. */
  notes: readonly string[]
  waves: readonly PlannedWave[]
}

export interface Plan {
  /** What the commands would create in `pki/`. */
  inPki: readonly string[]
  /** In the order in which they must run. */
  commands: readonly PlannedCommand[]
  /** The plan needs other commands than the usual one, so its text names them. */
  namesCommands?: boolean
}

/** Formats the changes that the commands would make. All lines but those of diffs are fitted into `columns`. */
export function planText({ inPki, commands, namesCommands = false }: Plan, colors: Colors, columns = Infinity): string {
  const waves = commands.flatMap((command) => command.waves)
  if (waves.length + inPki.length === 0) return `${colors.green('✔')} Nothing to change: the hosts match the inventory.`
  const printDiffs = diffPrinter(colors)
  const fitted = (texts: readonly string[]): string[] => texts.map((text) => fit(text, columns))
  const controllerLines = inPki.length === 0 ? [] : [colors.bold('On this machine, in pki/'), `  ${inPki.join(', ')}`]
  let waveNumber = 0
  const lines = commands.flatMap(({ line, notes, waves: ofCommand }) => [
    ...fitted(namesCommands ? [colors.bold(`By ${line}`), ...notes.map((note) => `  ${cleanLine(note)}`)] : []),
    ...ofCommand.flatMap((wave) => [
      colors.bold(`Batch ${++waveNumber}`),
      ...groupByChange(wave).flatMap((same) => [
        // Indent a continuation, which would otherwise look like the next change.
        ...heading(same, colors).map((text) => fit(text, columns - 4).replaceAll('\n', '\n    ')),
        ...printDiffs(same).map((diffLine) => `    ${diffLine}`),
      ]),
    ]),
  ])
  const changes = waves.flat()
  const hosts = new Set(changes.map(({ host }) => host)).size
  const count = changes.length === 0 ? '' : `${countText(changes.length, 'change')} on ${countText(hosts, 'host')}. `
  const toRun = namesCommands ? ['To apply it, run:', ...commands.map(({ line }) => `  ${line}`)] : []
  return [...fitted(controllerLines), ...lines, ...fitted([`${count}${restartsText(changes)}`, ...toRun])].join('\n')
}

/**
 * Like `planText`, but without long lists and the contents of new files, and without the unchanged lines of diffs: on
 * empty hosts, they fill hundreds of lines and hide the steps.
 */
export function briefPlanText(plan: Plan, colors: Colors, columns = Infinity): string {
  const commands = plan.commands.map((command) => ({
    ...command,
    waves: command.waves.map((wave) => wave.map(briefChange)),
  }))
  const changes = plan.commands.flatMap(({ waves }) => waves.flat())
  const hidesFiles = changes.some(({ diff = '' }) => diff !== (withoutNewFiles(diff) ?? ''))
  const hint = hidesFiles ? `\n${colors.dim('With --verbose, the plan also shows the contents of new files.')}` : ''
  return planText({ ...plan, commands }, colors, columns) + hint
}

/** So few missing files were probably deleted, and are worth naming. */
const fewFiles = 2

function briefChange({ why, diff, ...change }: PlannedChange): PlannedChange {
  const all = why.split(', ')
  const others = all.filter((reason) => !/^\/\S+ missing$/.test(reason))
  const reasons = all.length - others.length > fewFiles ? others : all
  const ofChangedFiles = withoutNewFiles(diff)
  return { ...change, why: reasons.join(', '), diff: ofChangedFiles && withoutContext(ofChangedFiles) }
}

/** The order of a second round is not known, as it depends on who takes over from the leader in the first. */
function restartsText(changes: readonly PlannedChange[]): string {
  const restarts = changes.flatMap((change) => change.takesDown ?? [])
  if (restarts.length === 0) return 'No member restarts.'
  const byMember = [...Map.groupBy(restarts, (name) => name)]
  if (byMember.length === restarts.length) return `Members that restart, in this order: ${restarts.join(', ')}.`
  const counted = byMember.map(([name, { length }]) => `${name} ${['once', 'twice'][length - 1] ?? `${length} times`}`)
  return `Members that restart, each time the leader last: ${counted.join(', ')}.`
}

/** Groups the hosts that get the same change. */
function groupByChange(wave: PlannedWave): PlannedChange[][] {
  const groups = Map.groupBy(wave, ({ what, why, takesDown }) => JSON.stringify([what, why, takesDown]))
  return [...groups.values()]
}

function heading(same: readonly PlannedChange[], colors: Colors): string[] {
  const [first] = same
  if (first === undefined) return []
  const { what, why, takesDown } = first
  const hosts = same.map(({ host }) => colors.cyan(cleanLine(host))).join(', ')
  const restarts = takesDown === undefined ? '' : colors.yellow(` (restarts ${takesDown})`)
  return [`  ${hosts}: ${cleanLine(what)}${restarts}`, ...(why === '' ? [] : [`    ${colors.dim(cleanLine(why))}`])]
}

/** The format for `--json`. */
export interface PlanJson {
  v: 1
  type: 'plan'
  cluster: string
  /** The files that the commands would create in `pki/` on the controller. */
  pki: readonly string[]
  /** Applied one after the other. The changes of one wave are applied at the same time. */
  waves: readonly PlannedWave[]
  /** The commands that apply the plan, in their order. Each makes the next `waveCount` of the `waves`. */
  commands: readonly { args: readonly string[]; waveCount: number; notes: readonly string[] }[]
  /** What could not be compared, so that `up` may change more. */
  notChecked?: readonly string[]
}

export function planJson(cluster: string, { inPki, commands }: Plan): PlanJson {
  return {
    v: 1,
    type: 'plan',
    cluster,
    pki: inPki,
    waves: commands.flatMap(({ waves }) =>
      waves.map((wave) => wave.map(({ host, what, why, diff, takesDown }) => ({ host, what, why, diff, takesDown }))),
    ),
    commands: commands.map(({ line, notes, waves }) => ({
      args: suggestionsIn(line)[0]?.args ?? [],
      waveCount: waves.length,
      notes,
    })),
  }
}
