import { join } from 'node:path'

import { expect, test } from 'vitest'

import * as api from '../../../src/index.ts'
import { read, root } from '../../docs/pages.ts'
import { exportedNames } from './exported-names.ts'

// Users' files import these names. Deleting or renaming one needs an upgrade step in the changelog.
// oxfmt-ignore
const values = [
  'defineInventory',
  // For playbooks.
  'answerOf', 'definePlaybook', 'errorOn', 'reachedHosts', 'stage', 'textFile', 'warningOn', 'withAnswer',
  // The steps of `up`.
  'accounts', 'backupTimers', 'binaries', 'certificates', 'configuration', 'directories', 'discardRollbackFiles',
  'etcdctl', 'rememberFormed', 'resetRootPassword', 'restoreData', 'rollingRestart', 'start',
  // The follow-ups of `up`.
  'deliveries', 'protections', 'reportCluster', 'revokedConnections', 'usersAndRoles',
]

// oxfmt-ignore
const types = [
  // For inventories.
  'ArchitectureBinaries', 'AuthOptions', 'BackupOptions', 'Binaries', 'BinariesSource', 'ClientCertificateOptions',
  'ClientOptions', 'DeliverOptions', 'Inventory', 'Jump', 'JumpOptions', 'Keys', 'MachineOptions', 'NodeOptions',
  'NodePathOptions', 'NodeSshOptions', 'PathOptions', 'PeerOptions', 'PkiOptions', 'RoleOptions', 'SecretOption',
  'ServiceOptions', 'SignerOptions', 'SshOptions', 'StateOptions', 'SubjectOptions', 'Timeout', 'TimeoutOptions',
  'TlsOptions', 'UserOptions',
  // For playbooks.
  'Answer', 'Change', 'Cluster', 'DesiredFile', 'DesiredMember', 'DesiredState', 'ErrorFacts', 'FilePut', 'Node',
  'ObservedState', 'Playbook', 'Probe', 'Problem', 'ReachedHost', 'Script', 'Stage', 'Step',
]

test('the package exports exactly these values and types', () => {
  expect(Object.keys(api).toSorted()).toEqual(values.toSorted())
  expect(new Set(exportedNames(join(root, 'src/index.ts')))).toEqual(new Set([...values, ...types]))
})

test('docs/playbooks.md describes each exported value', () => {
  const described = [...read('docs/playbooks.md').matchAll(/^- `(\w+)`:/gm)].map(([, name = '']) => name)
  expect(['defineInventory', ...described].toSorted()).toEqual(values.toSorted())
})
