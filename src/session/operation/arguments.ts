import * as z from 'zod'

import type { OperationRecord } from '#engine/operation.ts'

/** Another release may have written the record, so an argument that does not fit its schema counts as absent. */
export function absentIfInvalid<Schema extends z.ZodType>(schema: Schema) {
  return schema.optional().catch(undefined)
}

/**
 * Returns a function that parses the arguments in the record of one kind of operation. A record from a host has already
 * been validated by `hostRecordRules`.
 */
export function argumentsReader<Shape extends Record<string, z.ZodType>>(shape: Shape) {
  return (record: Pick<OperationRecord, 'args'> | undefined) => {
    const entries = Object.entries(shape).map(([name, schema]) => [
      name,
      absentIfInvalid(schema).parse(record?.args[name]),
    ])
    return Object.fromEntries(entries) as { [Name in keyof Shape]: z.infer<Shape[Name]> | undefined }
  }
}

/** A schema that accepts any object. Only for values that the controller has written or validated itself. */
export function trustedObject<T extends object>(): z.ZodType<T> {
  return z.custom<T>((value) => typeof value === 'object' && value !== null)
}
