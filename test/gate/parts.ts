import { LabError } from '../lab/process.ts'

export const partsWithoutHosts = ['static', 'unit', 'programs'] as const
const allParts = [...partsWithoutHosts, 'lab'] as const
export type Part = (typeof allParts)[number]

interface Flags {
  full: boolean
  release: boolean
  rest: boolean
  only?: string | undefined
}

/** The key of a part in the record of results. */
export function partId(part: Part): string {
  return `without-hosts ${part}`
}

/** Returns the parts that a run with these flags has. */
export function partsOf({ full, release, rest, only }: Flags): Part[] {
  const isWhole = !release && !rest
  const has = { static: isWhole, unit: isWhole, programs: full && !release, lab: true }
  const parts = allParts.filter((part) => has[part])
  const chosen = only?.split(',') ?? parts
  if (chosen.every((name) => parts.some((part) => part === name))) return parts.filter((part) => chosen.includes(part))
  throw new LabError(`--only ${only}: this run has the parts ${parts.join(', ')}`)
}
