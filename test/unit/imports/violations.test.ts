import { expect, test } from 'vitest'

import { importsIn } from '../../imports/read.ts'
import { violations } from '../../imports/violations.ts'

const onlyApi = "a feature imports another only through that one's api.ts"
const onlyPackage = 'users copy it, so it imports only etcd-deploy'

test.for([
  ['src/steps/a.ts', "import { b } from '../session/b.ts'", 'steps may not import it'],
  ['src/steps/a.ts', "import type { B } from '../session/b.ts'", 'steps may not import it'],
  ['src/steps/a.ts', "type B = typeof import('../session/b.ts')", 'steps may not import it'],
  ['src/steps/a.ts', "export { b } from '../session/b.ts'", 'steps may not import it'],
  ['src/steps/a.ts', "export * from '../session/b.ts'", 'steps may not import it'],
  ['src/steps/a.ts', "import '../session/b.ts'", 'steps may not import it'],
  ['src/steps/a.ts', "const f = async () => (await import('../session/b.ts')).b", 'steps may not import it'],
  ['src/steps/a.ts', 'await import(`../session/b.ts`)', 'steps may not import it'],
  ['src/steps/a.ts', "import { b } from '../etcd-more/b.ts'", 'steps may not import it'],
  ['src/steps/a.ts', "import { b } from '#session/b.ts'", 'steps may not import it'],
  ['src/base/a.ts', "import { b } from '../etcd/b.ts'", 'base may not import it'],
  ['src/session/a.ts', "import type { B } from '../features/b/api.ts'", 'session may not import it'],
  ['src/session/a.ts', "import { b } from 'etcd-deploy'", 'session may not import it'],
  ['src/engine/a.ts', "import { b } from '../host/host.ts'", 'engine may import only its types'],
  ['src/engine/a.ts', "import { type B } from '../host/host.ts'", 'engine may import only its types'],
  ['src/engine/a.ts', "import { Client } from 'ssh2'", 'engine may not import this package'],
  ['src/new/a.ts', "import { b } from './b.ts'", 'src/new has no row in test/imports/rules.ts'],
  ['src/features/a/a.ts', "import { b } from '../b/b.ts'", onlyApi],
  ['src/features/a/a.ts', "import type { B } from '../b/inner/api.ts'", onlyApi],
  ['src/features/a/a.ts', "import { allFeatures } from '../all.ts'", onlyApi],
  ['src/features/a/a.ts', "import { openState } from '../../state/state.ts'", 'features may import only its types'],
  ['src/session/a.ts', "import { recordFile } from '../state/record-file.ts'", 'session may not import it'],
  ['src/session/a.ts', "import { b } from '../pki/open.ts'", 'only src/state opens stored state: use session.state'],
  ['playbooks/a.ts', "import { b } from '#session/b.ts'", 'a playbook imports only etcd-deploy, features and steps'],
  ['playbooks/up.ts', "import { b } from '#steps/b.ts'", onlyPackage],
  ['docs/examples/a.ts', "import { join } from 'node:path'", onlyPackage],
] as const)('refuses in %s: %s', ([file, text, rule]) => {
  expect(check({ [file]: text }).map((line) => line.replace(/^.*?: /, ''))).toEqual([rule])
})

test.for([
  ['src/steps/a.ts', "import { b } from '../desired/b.ts'"],
  ['src/host/inner/a.ts', "import { b } from '../other/b.ts'"],
  ['src/host/a.ts', "import { b } from '../base/b.ts'"],
  ['src/host/a.ts', "import { readFile } from 'node:fs/promises'"],
  ['src/pki/a.ts', "import 'reflect-metadata/lite'"],
  ['src/engine/a.ts', "import type { B } from '../host/host.ts'"],
  ['src/engine/a.ts', "export type { B } from '../host/host.ts'"],
  ['src/inventory/a.ts', 'await import(`${url}?again`)'],
  ['src/features/a/a.ts', "import { b } from '../b/api.ts'"],
  ['src/features/a/inner/a.ts', "import { b } from '../b.ts'"],
  ['src/features/all.ts', "import { b } from './b/feature.ts'"],
  ['src/index.ts', "export { b } from './features/b/steps.ts'"],
  ['src/state/a.ts', "import { openPki } from '../pki/open.ts'"],
  ['src/features/a/a.ts', "import type { AdoptedPki } from '../../pki/open.ts'"],
  ['playbooks/up.ts', "import { stage } from 'etcd-deploy'"],
  ['playbooks/a.ts', "import { b } from '#features/b/steps.ts'"],
] as const)('allows in %s: %s', ([file, text]) => {
  expect(check({ [file]: text })).toEqual([])
})

test('names the file, the line and what it imports', () => {
  expect(check({ 'src/etcd/a.ts': "// a comment\nimport { b } from '../host/b.ts'" })).toEqual([
    'src/etcd/a.ts:2 imports src/host/b.ts: etcd may not import it',
  ])
})

test('finds a circle of files, also through a dynamic import and a playbook', () => {
  const files = {
    'src/features/a/command.ts': "await import('../../../playbooks/a.ts')",
    'playbooks/a.ts': "import { step } from 'etcd-deploy'",
    'src/index.ts': "export { step } from './features/a/command.ts'",
  }
  expect(check(files)).toEqual([
    'a circle of files: src/features/a/command.ts → playbooks/a.ts → src/index.ts → src/features/a/command.ts',
  ])
})

test('allows a circle that only a type closes, and two ways to one file', () => {
  const files = {
    'src/etcd/a.ts': "import './b.ts'; import './c.ts'",
    'src/etcd/b.ts': "import './c.ts'",
    'src/etcd/c.ts': "import type { A } from './a.ts'",
  }
  expect(check(files)).toEqual([])
})

test('finds a circle of features whose files form none', () => {
  const files = { 'src/features/a/one.ts': "import '../b/api.ts'", 'src/features/b/two.ts': "import '../a/api.ts'" }
  expect(check(files)).toEqual(['a circle of features: a → b → a'])
})

function check(files: Record<string, string>): string[] {
  return violations(Object.entries(files).flatMap(([file, text]) => importsIn(file, text)))
}
