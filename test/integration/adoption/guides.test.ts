import { testAdoptions } from './side-by-side.ts'

// The cluster that most guides lead to, and its variants.
testAdoptions([
  { kind: 'guide', members: 3, isReverted: true },
  { kind: 'guide-shared-certificate', members: 2 },
  { kind: 'guide-http', members: 1 },
  { kind: 'guide-config-file', members: 1 },
  { kind: 'guide-auth', members: 1, usesBackup: true },
  // The conversion moves the log, and the return moves it back.
  { kind: 'guide-wal', members: 1, isReverted: true },
])
