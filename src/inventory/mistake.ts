import { DeployError, exitCode, type ErrorFacts } from '../base/errors.ts'
import type { Path } from './schema-keys.ts'

export interface InventoryPlace {
  /** Absolute path of the inventory. */
  file: string
  path: Path
  /** Index of the line in `next` that explains the correction. Default: 0. */
  correction?: number
}

/** An error for a value of the inventory that the hosts contradict. When it is printed, the correction gets the line number. */
export class InventoryMistake extends DeployError {
  readonly place: InventoryPlace

  constructor({ place, ...facts }: ErrorFacts & { place: InventoryPlace }) {
    super({ ...facts, exitCode: exitCode.refused })
    this.place = place
  }
}
