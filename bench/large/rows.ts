import type { Figure } from '../median.ts'

/** The work with a large database, in the order in which it is done. `inspect` is `snapshot status`. */
export const mainWorks = ['restore', 'save', 'inspect', 'recover'] as const
/** Each needs a cluster of its own: a restore of other data, or a recovery in other circumstances. */
export const variants = ['leases', 'small-keys', 'killed', 'patient', 'unnamed'] as const
export const largeWorks = [...mainWorks, ...variants] as const
export type LargeWork = (typeof largeWorks)[number]

export const linkNames = ['local', 'vpn'] as const
export type LinkName = (typeof linkNames)[number]

/** A restore has two rows: to the first write, and to three `voters`. */
export const rowNames = [
  'recover',
  'killed',
  'patient',
  'unnamed',
  'restore',
  'leases',
  'small-keys',
  'voters',
  'save',
  'inspect',
] as const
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

interface Target {
  factor: number
  plusSeconds?: number
  /** The row of etcd-deploy to compare with, instead of the script by hand. */
  against?: RowName
}

const targets: Partial<Record<RowName, Target>> = {
  recover: { factor: 1, plusSeconds: 5 },
  killed: { factor: 1, plusSeconds: 5 },
  patient: { factor: 1, plusSeconds: 1, against: 'recover' },
  restore: { factor: 1.5 },
  leases: { factor: 2, against: 'restore' },
  voters: { factor: 1.3 },
  save: { factor: 1 },
  inspect: { factor: 1.1 },
}

/** Returns undefined if the row has no target, or if `all` lacks the row to compare with. */
export function targetOf(row: LargeRow, all: readonly LargeRow[] = []): { text: string; isMet: boolean } | undefined {
  const { name, link, megabytes, own: etcdDeploy, byHand } = row
  const target = targets[name]
  if (target === undefined) return undefined
  const { factor, plusSeconds = 0, against } = target
  const other = all.find((each) => each.name === against && each.link === link && each.megabytes === megabytes)
  const base = against === undefined ? byHand : other?.own
  return (
    base && {
      text: `${factor} ×${against === undefined ? '' : ` ${against}`}${plusSeconds === 0 ? '' : ` + ${plusSeconds} s`}`,
      isMet: etcdDeploy.seconds.median <= factor * base.seconds.median + plusSeconds,
    }
  )
}
