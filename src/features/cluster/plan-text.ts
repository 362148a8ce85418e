import { withoutNewFiles } from '#base/diff.ts'
import type { Colors } from '#ui/colors.ts'
import { diffPrinter } from '#ui/diff.ts'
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

/** Formats the changes that `up` would make. `inPki` lists the files that it would first create in `pki/`. */
export function planText(inPki: readonly string[], waves: readonly PlannedWave[], colors: Colors): string {
  if (waves.length + inPki.length === 0) return `${colors.green('✔')} Nothing to change: the hosts match the inventory.`
  const printDiffs = diffPrinter(colors)
  const controllerLines = inPki.length === 0 ? [] : [colors.bold('On this machine, in pki/'), `  ${inPki.join(', ')}`]
  const lines = waves.flatMap((wave, index) => [
    colors.bold(`Wave ${index + 1}`),
    ...groupByChange(wave).flatMap((same) => [
      ...heading(same, colors),
      ...printDiffs(same).map((line) => `    ${line}`),
    ]),
  ])
  const restarts = waves.flat().flatMap((change) => change.takesDown ?? [])
  const ending =
    restarts.length === 0 ? 'No member restarts.' : `Members that restart, in this order: ${restarts.join(', ')}.`
  const changes = waves.flat()
  const hosts = new Set(changes.map(({ host }) => host)).size
  const count = changes.length === 0 ? '' : `${countText(changes.length, 'change')} on ${countText(hosts, 'host')}. `
  return [...controllerLines, ...lines, `${count}${ending}`].join('\n')
}

/**
 * Like `planText`, but without the contents of new files: on empty hosts, they fill hundreds of lines and hide the
 * steps.
 */
export function briefPlanText(inPki: readonly string[], waves: readonly PlannedWave[], colors: Colors): string {
  const brief = waves.map((wave) => wave.map((change) => ({ ...change, diff: withoutNewFiles(change.diff) })))
  const hidesFiles = waves.flat().some(({ diff = '' }) => diff !== (withoutNewFiles(diff) ?? ''))
  const hint = hidesFiles ? `\n${colors.dim('With --verbose, the plan also shows the contents of new files.')}` : ''
  return planText(inPki, brief, colors) + hint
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
  return [`  ${hosts}: ${cleanLine(what)}${restarts}`, `    ${colors.dim(cleanLine(why))}`]
}

/** The format for `--json`. */
export interface PlanJson {
  v: 1
  type: 'plan'
  cluster: string
  /** The files that `up` would first create in `pki/` on the controller. */
  pki: readonly string[]
  /** Applied one after the other. The changes of one wave are applied at the same time. */
  waves: readonly PlannedWave[]
  /** What could not be compared, so that `up` may change more. */
  notChecked?: readonly string[]
}

export function planJson(cluster: string, inPki: readonly string[], waves: readonly PlannedWave[]): PlanJson {
  const planned = waves.map((wave) =>
    wave.map(({ host, what, why, diff, takesDown }) => ({ host, what, why, diff, takesDown })),
  )
  return { v: 1, type: 'plan', cluster, pki: inPki, waves: planned }
}
