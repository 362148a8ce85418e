import { DeployError, exitCode, type ErrorFacts } from '#base/errors.ts'
import type { Path } from './schema-keys.ts'

export interface InventoryLocation {
  /** Absolute path of the inventory. */
  file: string
  path: Path
  /** Index of the line in `next` that explains the correction. Default: 0. */
  correction?: number
}

/** The hosts contradict a value in the inventory. When this error is printed, the correction gets the line number. */
export class InventoryMistake extends DeployError {
  readonly place: InventoryLocation

  constructor({ place, ...facts }: ErrorFacts & { place: InventoryLocation }) {
    super({ ...facts, exitCode: exitCode.refused })
    this.place = place
  }
}
