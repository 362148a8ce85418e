import { releases } from '../instruments/released-program.ts'

/** What a commit can store, beyond `pki/`, operation records, snapshots and the files of a host. */
export type Store =
  | 'backup'
  | 'signer'
  | 'journal'
  | 'users'
  | 'history'
  | 'undo file'
  | 'shared state'
  | 'recording'
  | 'restore record'
  | 'client notes'
  | 'second pause'

/** A commit that has written the fixture `NAME.tar.gz`. */
export interface Writer {
  name: string
  commit: string
  stores: readonly Store[]
}

const since100: Store[] = ['backup', 'journal', 'users', 'history', 'undo file', 'shared state']
const since120: Store[] = [...since100, 'recording', 'restore record', 'client notes']

export const writers: readonly Writer[] = [
  { name: '0.1.0', commit: releases['0.1.0'], stores: [] },
  { name: '0.1.0-backups', commit: releases['0.1.0-backups'], stores: ['backup', 'second pause'] },
  { name: 'pki-3', commit: 'd15e86be', stores: [] },
  { name: 'pki-4', commit: 'c5372419', stores: ['signer'] },
  { name: '1.0.0', commit: releases['1.0.0'], stores: [...since100, 'signer'] },
  { name: '1.1.0', commit: releases['1.1.0'], stores: [...since100, 'recording'] },
  { name: '1.2.0', commit: releases['1.2.0'], stores: since120 },
  { name: '1.3.0', commit: releases['1.3.0'], stores: [...since120, 'second pause'] },
  { name: '1.4.0', commit: releases['1.4.0'], stores: since120 },
]

/** The commits that have converted a member of another tool. Their fixtures are `NAME-adopted.tar.gz`. */
export const adopters: readonly Writer[] = writers.filter(({ name }) => ['0.1.0-backups', '1.4.0'].includes(name))

/** The name is in the subject of each CA, so that whoever finds these keys sees what they are. */
export const clusterName = 'test-fixture'
export const statePassphrase = 'gulf-tidbit-overdue-snare-woven-clamp'
export const passwords = { first: 'first-Pa55word-of-a-fixture', second: 'second-Pa55word-of-a-fixture' }
