import { NewerFormat } from './newer-format.ts'

/**
 * The version of an operation record, including the records nested in it. Raise it if this program would damage an
 * operation that the next one has begun: for example, if an operation gets a new argument that it must obey, or if a
 * stage with a pause gets another name.
 */
export const recordVersion = 1

/**
 * Takes the parsed JSON of a record, and returns it in today's format, without its version. Releases up to 1.4.0 wrote
 * no version, and their records have the fields of version 1. The text may come from a host, so the caller must still
 * check the result. `source` names the file in the refusal of a newer version.
 */
export function migrateRecord(stored: unknown, source: string): unknown {
  if (typeof stored !== 'object' || stored === null || !('version' in stored)) return stored
  const { version, ...record } = stored
  if (typeof version === 'number' && version > recordVersion) throw new NewerFormat(source)
  return record
}
