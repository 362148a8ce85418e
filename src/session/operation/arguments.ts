import * as z from 'zod'

import type { OperationRecord } from '#engine/operation.ts'

/** Another release may have written the record, so an argument that does not fit its schema counts as absent. */
export function absentIfInvalid<Schema extends z.ZodType>(schema: Schema) {
  return schema.optional().catch(undefined)
}

/** Returns the function that reads the arguments of one operation. The record of a host has passed `claimRules` before. */
export function argumentsReader<Shape extends Record<string, z.ZodType>>(shape: Shape) {
  return (record: Pick<OperationRecord, 'args'> | undefined) => {
    const entries = Object.entries(shape).map(([name, schema]) => [
      name,
      absentIfInvalid(schema).parse(record?.args[name]),
    ])
    return Object.fromEntries(entries) as { [Name in keyof Shape]: z.infer<Shape[Name]> | undefined }
  }
}

/** An object that the controller has written or validated itself. */
export function ownObject<T extends object>(): z.ZodType<T> {
  return z.custom<T>((value) => typeof value === 'object' && value !== null)
}
