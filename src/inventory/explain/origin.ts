import { valueAtPath, pathText } from '../mistakes/describe.ts'
import type { Path } from '../schema-keys.ts'
import { spotsOf } from '../source/line-of.ts'

export type Origin =
  /**
   * The inventory sets the value at the path `at`, where it reads the environment variables in `variables`. The kind
   * `node` means that a node overrides the common value.
   */
  | { kind: 'inventory' | 'node'; at: string; line?: number; variables?: string[] }
  /** From the controller. `unless`: the OpenSSH configuration that can override it. */
  | { kind: 'environment'; of: string; unless?: string }
  | { kind: 'default'; unless?: string }

/** Returns the origin of the first of these paths that exists in the inventory, else `otherwise`. */
export type FindOrigin = (paths: readonly Path[], otherwise?: Origin) => Origin

export function originsIn(raw: unknown, source: string): FindOrigin {
  const spotOf = spotsOf(source)
  return (paths, otherwise = { kind: 'default' }) => {
    const presentPath = paths.find((each) => valueAtPath(each, raw).present)
    if (presentPath === undefined) return otherwise
    const spot = spotOf(presentPath)
    return {
      kind: overridesCommon(presentPath) ? 'node' : 'inventory',
      at: pathText(presentPath),
      ...(spot === undefined ? {} : { line: spot.line }),
      ...(spot === undefined || spot.variables.length === 0 ? {} : { variables: spot.variables }),
    }
  }
}

/** `nodes.NAME.ssh.user` overrides `ssh.user`. */
function overridesCommon([top, , key]: Path): boolean {
  return top === 'nodes' && (key === 'ssh' || key === 'settings' || key === 'paths')
}
