// The published types reach this file, so it must not import the parser, which users do not have.
import type { Cluster } from '../model.ts'
import type { ReplacedLines } from './replaced-lines.ts'

/** `computed`: the value is not a literal in this file, so it cannot be edited. */
export type Edited = { kind: 'edited'; text: string } | { kind: 'computed'; why: string }

export interface FileEdit {
  edit(source: string): Edited
  /** Describes the edit, if the user must make it. */
  toMake: readonly string[]
  /** Values that the edit replaces, and that should not remain elsewhere in the file. */
  outdated: readonly string[]
  /** Checks the cluster that the edited file describes. */
  leadsTo(cluster: Cluster): boolean
  /** The user has agreed to the edit already, so it is only shown. */
  isConfirmed?: boolean
  /** The edit inserts stored lines, which may be code. Checking it imports the file, so the user must agree first. */
  insertsCode?: boolean
  /** Called after the user has agreed, before the file is written. */
  beforeWriting?(replaced: ReplacedLines): Promise<void>
}
