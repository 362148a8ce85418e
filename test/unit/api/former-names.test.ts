import { expect, test } from 'vitest'

const api = (await import('../../../src/index.ts')) as Record<string, unknown>

test.each([
  ['copyAside', 'backUpData'],
  ['grave', 'errorOn'],
  ['movePeers', 'restartAtNewPeerUrl'],
  ['nextBinaries', 'stageBinaries'],
  ['onHostLeft', 'onRemovedHost'],
  ['previousFiles', 'discardRollbackFiles'],
  ['discardBackups', 'discardRollbackFiles'],
  ['backups', 'backupTimers'],
  ['replaced', 'afterRemoval'],
  ['setDataAside', 'archiveData'],
  ['setFormerDataAside', 'archiveFormerData'],
  ['startJoiner', 'startNewMember'],
  ['stopForGood', 'disableMember'],
  ['tellMoved', 'updatePeerUrls'],
  ['translateFormer', 'redirectOldAddresses'],
  ['translateNoMore', 'removeRedirects'],
  ['warned', 'warningOn'],
])('%s is still exported as an alias of %s', (old, current) => {
  expect(api[current]).toBeDefined()
  expect(api[old]).toBe(api[current])
})
