import { NewerFormat } from './newer-format.ts'

/** The format of `state.json` in a shared state. Format 2 added `identity`. */
export const sharedStateFormat = 2

/**
 * Takes the parsed `state.json`, and returns it without its format. The caller must still check the result.
 *
 * Only this description is migrated. The encrypted file stays as it is, because its digest is the ID of the state. For
 * the same reason, a state of format 1 gets no identity here: each controller would invent another. Its successor gets
 * one.
 */
export function migrateManifest({ format, ...manifest }: Record<string, unknown>): Record<string, unknown> {
  if (typeof format === 'number' && format > sharedStateFormat) throw new NewerFormat('the shared state')
  if (format !== ('identity' in manifest ? 2 : 1)) throw new Error('the state does not fit its format')
  return manifest
}
