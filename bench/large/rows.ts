import type { Figure } from '../median.ts'

/** The work with a large database, in the order in which it is done. `inspect` is `snapshot status`. */
export const largeWorks = ['restore', 'save', 'inspect', 'recover'] as const
export type LargeWork = (typeof largeWorks)[number]

export const linkNames = ['local', 'vpn'] as const
export type LinkName = (typeof linkNames)[number]

/** A restore has two rows: to the first write, and to three `voters`. */
export const rowNames = ['recover', 'restore', 'voters', 'save', 'inspect'] as const
export type RowName = (typeof rowNames)[number]

/** Both tools in one run. Rows of different runs can stand side by side. */
export interface LargeRow {
  name: RowName
  megabytes: number
  link: LinkName
  date: string
  /** The commit of etcd-deploy. */
  program: string
  rounds: number
  /** The load average of the machine. */
  load: number
  own: Cell
  byHand: Cell
  released?: Cell
}

export interface Cell {
  seconds: Figure
  /** Of the whole command on the controller. */
  cpuSeconds: number
  memoryMiB: number
  /** Through the controller, within `seconds`. Only a relay can count it. */
  passedMiB?: number
}

/** Replaces the earlier rows that were measured again. */
export function mergeRows(earlier: readonly LargeRow[], later: readonly LargeRow[]): LargeRow[] {
  const byPlace = new Map([...earlier, ...later].map((row) => [`${row.name} ${row.link} ${row.megabytes}`, row]))
  return [...byPlace.values()].toSorted(
    (a, b) =>
      rowNames.indexOf(a.name) - rowNames.indexOf(b.name) || a.link.localeCompare(b.link) || a.megabytes - b.megabytes,
  )
}

const targets: Record<RowName, { factor: number; plusSeconds?: number }> = {
  recover: { factor: 1, plusSeconds: 9 },
  restore: { factor: 1.6 },
  voters: { factor: 1.3 },
  save: { factor: 1 },
  inspect: { factor: 1.1 },
}

export function targetOf({ name, own, byHand }: LargeRow): { text: string; isMet: boolean } {
  const { factor, plusSeconds = 0 } = targets[name]
  return {
    text: `${factor} ×${plusSeconds === 0 ? '' : ` + ${plusSeconds} s`}`,
    isMet: own.seconds.median <= factor * byHand.seconds.median + plusSeconds,
  }
}
