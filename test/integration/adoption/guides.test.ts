import { testAdoptions } from './side-by-side.ts'

// Clusters that a person has set up by a guide.
testAdoptions([
  { kind: 'guide', members: 3, isReverted: true },
  { kind: 'guide-shared-certificate', members: 2 },
  { kind: 'guide-lost-ca-key', members: 2, changesAccess: true },
  { kind: 'guide-http', members: 1 },
  { kind: 'guide-config-file', members: 1 },
  { kind: 'guide-auth', members: 1 },
  // The conversion moves the log, and the return moves it back.
  { kind: 'guide-wal', members: 1, isReverted: true },
  { kind: 'usr-local-etcd', members: 1, changesAccess: true },
  { kind: 'cfssl', members: 1 },
  // The peer URL of this member differs from the inventory until the conversion gives it TLS.
  { kind: 'k3s', members: 'always one', isReverted: true, changesAccess: true, listCode: 4 },
  { kind: 'static-and-discovery', members: 1 },
])
