import { testAdoptions } from './side-by-side.ts'

// Clusters of guides with unusual paths, accounts or certificates.
testAdoptions([
  { kind: 'guide-lost-ca-key', members: 2, changesAccess: true },
  { kind: 'cfssl', members: 1 },
  { kind: 'usr-local-etcd', members: 1, changesAccess: true },
  // The peer URL of this member differs from the inventory until the conversion gives it TLS.
  { kind: 'k3s', members: 1, isReverted: true, changesAccess: true, listCode: 4 },
  { kind: 'static-and-discovery', members: 1 },
])
