import { lookUp, pathText } from '../mistakes/describe.ts'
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

/** Returns the first of these places that exists in the inventory, else `otherwise`. */
export type FindOrigin = (places: readonly Path[], otherwise?: Origin) => Origin

export function originsIn(raw: unknown, source: string): FindOrigin {
  const spotOf = spotsOf(source)
  return (places, otherwise = { kind: 'default' }) => {
    const place = places.find((each) => lookUp(each, raw).present)
    if (place === undefined) return otherwise
    const spot = spotOf(place)
    return {
      kind: overridesCommon(place) ? 'node' : 'inventory',
      at: pathText(place),
      ...(spot === undefined ? {} : { line: spot.line }),
      ...(spot === undefined || spot.variables.length === 0 ? {} : { variables: spot.variables }),
    }
  }
}

/** `nodes.NAME.ssh.user` overrides `ssh.user`. */
function overridesCommon([top, , key]: Path): boolean {
  return top === 'nodes' && (key === 'ssh' || key === 'settings' || key === 'paths')
}
