import type { State } from '#pki/state.ts'
import { NewerFormat } from './newer-format.ts'

/**
 * The version of `cluster.json` in `pki/`.
 * - 2 replaced `ca.current` by `ca.issues` and `ca.trusted`.
 * - 3 added the optional `peerName`, and CAs for some `kinds` of certificates.
 * - 4 added the optional `requests`, and the CA of a signer.
 */
export const pkiVersion = 4

export type StoredPkiState =
  | (State & { version: 2 | 3 | 4 })
  | (Omit<State, 'ca'> & { version: 1; ca: { current: number } })

/** `source` names the file in the refusal of a newer version. */
export function migratePkiState(stored: StoredPkiState, source: string): State {
  if (stored.version > pkiVersion) throw new NewerFormat(source)
  if (stored.version === 1) {
    const { version: _, ca, ...state } = stored
    return { ...state, ca: { issues: ca.current, trusted: [ca.current] } }
  }
  const { version: _, ...state } = stored
  return state
}
