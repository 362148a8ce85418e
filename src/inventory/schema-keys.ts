import type { z } from 'zod'

import { schema } from './schema.ts'

export type Path = readonly PropertyKey[]

/** Returns the valid keys at an inventory path. Plain values, and records with free names like `nodes`, have none. */
export function keysAt(path: Path): string[] {
  const schemas = path.reduce<z.core.$ZodType[]>(
    (above, key) => above.flatMap((one) => inside(one, key)),
    branches(schema),
  )
  return [...new Set(schemas.flatMap((one) => Object.keys(shapeOf(one))))]
}

/** Returns all paths at which a key is valid: `ssh.port`, `nodes.<name>.peer.port`. */
export function validPathsOf(key: string): string[] {
  return allValidPaths().filter((keyPath) => keyPath.split('.').at(-1) === key)
}

/** Returns every valid key of an inventory. */
export function allValidPaths(): string[] {
  return [...new Set(keyPathsIn(schema, ''))]
}

function keyPathsIn(above: z.core.$ZodType, prefix: string): string[] {
  return branches(above).flatMap((one) => {
    const { def } = one._zod as z.core.$ZodTypes['_zod']
    if (def.type === 'record') return keyPathsIn(def.valueType, `${prefix}<name>.`)
    return Object.entries(shapeOf(one)).flatMap(([name, inner]) => [
      `${prefix}${name}`,
      ...keyPathsIn(inner, `${prefix}${name}.`),
    ])
  })
}

function inside(above: z.core.$ZodType, key: PropertyKey): z.core.$ZodType[] {
  const { def } = above._zod as z.core.$ZodTypes['_zod']
  if (def.type === 'record') return branches(def.valueType)
  if (def.type === 'array') return branches(def.element)
  const inner = shapeOf(above)[String(key)]
  return inner === undefined ? [] : branches(inner)
}

/** Unwraps `optional`, and returns every branch of a union. */
function branches(one: z.core.$ZodType): z.core.$ZodType[] {
  const { def } = one._zod as z.core.$ZodTypes['_zod']
  if (def.type === 'optional') return branches(def.innerType)
  return def.type === 'union' ? def.options.flatMap(branches) : [one]
}

function shapeOf(one: z.core.$ZodType): Record<string, z.core.$ZodType> {
  const { def } = one._zod as z.core.$ZodTypes['_zod']
  return def.type === 'object' ? def.shape : {}
}
